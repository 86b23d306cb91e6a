package server

import (
	"net"

	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// isWildcard reports whether address means all interfaces, like 0.0.0.0:9400. Such an address cannot be advertised to clients.
func isWildcard(address string) bool {
	host, _, err := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return err == nil && (host == "" || ip != nil && ip.IsUnspecified())
}

// defaultAdvertised returns the address to advertise for a listener when none is configured. That is normally the
// listen address. If the listener is bound to a wildcard such as 0.0.0.0, the host comes from brokerAddress. If both
// are wildcards, each client is later given the address that it connected to.
func defaultAdvertised(ln net.Listener, brokerAddress string) string {
	bound := ln.Addr().String()
	if host, _, err := net.SplitHostPort(brokerAddress); isWildcard(bound) && err == nil && !isWildcard(brokerAddress) {
		_, port, _ := net.SplitHostPort(bound)
		return net.JoinHostPort(host, port)
	}
	return bound
}

// resolveWildcard replaces a wildcard host with the local address that the client connected to.
func (s *session) resolveWildcard(address string) string {
	if !isWildcard(address) {
		return address
	}
	_, port, _ := net.SplitHostPort(address)
	host, _, err := net.SplitHostPort(s.net.LocalAddr().String())
	if err != nil {
		return address
	}
	return net.JoinHostPort(host, port)
}

// resolveEndpoints replaces wildcard hosts in a peer's advertised endpoints with the host of the peer's known address.
func (b *Server) resolveEndpoints(q service.Introduce, at string) service.Introduce {
	host, _, err := net.SplitHostPort(at)
	for name, address := range q.Endpoints {
		if err == nil && isWildcard(address) && !isWildcard(at) {
			_, port, _ := net.SplitHostPort(address)
			q.Endpoints[name] = net.JoinHostPort(host, port)
		}
	}
	return q
}

// addressOf returns a broker's address for clients of this session's listener.
func (s *session) addressOf(id wire.BrokerID) string {
	if s.listener != "" {
		if address := s.b.service.Endpoint(replica.BrokerID(id), s.listener); address != "" {
			return s.resolveWildcard(address)
		}
	}
	address := s.b.AddressOf(replica.BrokerID(id))
	if replica.BrokerID(id) == s.b.cfg.ID {
		return s.resolveWildcard(address)
	}
	return address
}

// rewriteAddresses replaces the broker addresses in a response with those advertised for this session's listener.
func (s *session) rewriteAddresses(reply any) any {
	if s.listener == "" && !isWildcard(s.b.Address()) {
		return reply
	}
	switch r := reply.(type) {
	case wire.MetadataReply:
		for i := range r.Brokers {
			r.Brokers[i].Address = s.addressOf(r.Brokers[i].ID)
		}
	case wire.ClusterReply:
		for i := range r.Brokers {
			r.Brokers[i].Address = s.addressOf(r.Brokers[i].ID)
		}
	case wire.FindCoordinatorReply:
		r.Broker.Address = s.addressOf(r.Broker.ID)
		return r
	}
	return reply
}
