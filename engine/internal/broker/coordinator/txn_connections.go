package coordinator

import (
	"errors"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
)

// Without KIP-890, a producer keeps its epoch across transactions, so an EndTxn does not say which
// one it ends. If the producer loses its connection and retries, the original request can arrive
// during the next transaction. It then arrives on an older connection than the producer uses.

// Connection numbers a client's connection to this broker. A later one has a higher number. The
// zero value is for requests that cannot be late, or that have an epoch for each transaction.
type Connection uint64

// An Origin says where a producer's request came from.
type Origin struct {
	Connection Connection
	// NoRetry is set if the producer may give up when its connection is closed. Its request then
	// counts as late only if it is known to have used a newer connection.
	NoRetry bool
}

// ErrLateEnd refuses to end a transaction over a connection that its producer may have left. The
// caller must close that connection, so that a producer that still uses it retries on a new one.
var ErrLateEnd = fault.New(failure.Unavailable, 0,
	"the request to end a transaction came over a connection that its producer has left")

// NewConnection returns the number of a connection that has just been opened.
func (s *Coordinator) NewConnection() Connection { return Connection(s.lastConnection.Add(1)) }

// checkConnection returns ErrLateEnd if the update would end a transaction over an old connection.
// Otherwise it notes the connection, if the request is from the current producer.
func (a *txnUpdate) checkConnection() error {
	x := a.x
	if a.via.Connection == 0 || a.err != nil && !errors.Is(a.err, transaction.ErrBusy) {
		return nil
	}

	oldest := x.connection
	if oldest == 0 && !a.via.NoRetry {
		oldest = x.sh.firstConnection
	}
	if x.current.State == transaction.Ongoing && a.next.Ending() && a.via.Connection < oldest {
		return ErrLateEnd
	}

	x.connection = max(x.connection, a.via.Connection)
	return nil
}
