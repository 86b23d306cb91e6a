// Package simclient has deterministic clients for the simulated clusters of packages sim and stage. They call the
// brokers' request handlers through a simulated network, in one goroutine and in virtual time.
package simclient

import (
	"errors"
	"time"

	"logbook/engine/service"
)

// Errors that a client finds by itself, without a response.
var (
	ErrTimeout       = errors.New("simclient: the request timed out")
	ErrDisconnected  = errors.New("simclient: the broker closed the connection")
	ErrNoCoordinator = errors.New("simclient: no group coordinator is available")
)

// Network is one client's connection to a simulated cluster, and its clock.
type Network interface {
	// After calls fn after d of virtual time.
	After(d time.Duration, fn func())
	// AnyBroker returns a running broker to ask for metadata, or 0 if it finds none.
	AnyBroker() service.BrokerID
	Up(id service.BrokerID) bool
	// RoundTrip delivers a request by calling serve, which passes the arrival of the response to back. If the connection
	// breaks, it may call onLost instead.
	RoundTrip(to service.BrokerID, onLost func(), serve func(s *service.Service, back func(arrive func())))
	// DropsResponse reports whether the group coordinator's next response is lost.
	DropsResponse() bool
}

// Cluster is a Network that also knows each partition's leader, so that clients need no metadata requests.
type Cluster interface {
	Network
	// Leader returns a partition's leader, or 0 if there is none.
	Leader(p service.Partition) service.BrokerID
	Service(id service.BrokerID) *service.Service
}
