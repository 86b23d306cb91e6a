package service

import (
	"maps"
	"sync"
)

// endpoints holds the advertised listener addresses of all brokers. Brokers exchange these addresses when they connect
// to each other.
type endpoints struct {
	mu       sync.Mutex
	byBroker map[BrokerID]map[string]string // host:port addresses, keyed by broker ID and then by listener name
}

// SetEndpoint sets the address that this broker advertises for the named listener.
func (s *Service) SetEndpoint(name, address string) {
	s.endpoints.learn(s.cfg.ID, map[string]string{name: address})
}

// Endpoint returns the address that a broker advertises for the named listener, or "" if it is unknown.
func (s *Service) Endpoint(id BrokerID, name string) string {
	s.endpoints.mu.Lock()
	defer s.endpoints.mu.Unlock()
	return s.endpoints.byBroker[id][name]
}

// Introduction returns the handshake message that this broker sends first on a new connection to another broker. It
// includes the advertised listeners and the cluster ID.
func (s *Service) Introduction() PeerMessage {
	s.endpoints.mu.Lock()
	defer s.endpoints.mu.Unlock()
	return Introduce{Endpoints: maps.Clone(s.endpoints.byBroker[s.cfg.ID]), Controller: s.cfg.Controller, Cluster: s.ClusterID()}
}

func (e *endpoints) learn(id BrokerID, all map[string]string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byBroker[id] == nil {
		e.byBroker[id] = map[string]string{}
	}
	maps.Copy(e.byBroker[id], all)
}
