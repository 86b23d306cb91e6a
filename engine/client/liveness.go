package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"logbook/engine/internal/schedule"
	"logbook/engine/wire"
)

// A hung broker keeps its connections open but never responds. While a request is slow, the client therefore probes
// the connection and asks the other brokers whether a failover has happened.

// errFailedOver cancels a request that is waiting on a broker that is no longer the leader or coordinator.
var errFailedOver = errors.New("client: the broker did not respond and another broker has taken over")

const (
	// idleThreshold is how long a connection with a request in flight can be silent before it is probed.
	idleThreshold = time.Second
	// probeTimeout limits a liveness probe. It is generous because a busy broker is slow to read requests.
	probeTimeout = 4 * time.Second
	// failoverPollInterval is the interval between failover checks.
	failoverPollInterval = 250 * time.Millisecond
)

// watchRequest monitors an in-flight request until ctx is done, and calls giveUp if another broker takes over as
// leader or coordinator. pollWait is how long the broker may hold the request, as in a long poll.
func (c *Client) watchRequest(ctx context.Context, conn *wire.Conn, address string, a destination, pollWait time.Duration, giveUp context.CancelCauseFunc) {
	quiet := idleThreshold + min(pollWait, 2*time.Second)
	// The request has already been in flight for idleThreshold, so subtract that time from the first wait.
	for wait := quiet - idleThreshold; ; {
		if schedule.Sleep(ctx, wait) != nil {
			return
		}
		if wait = quiet - time.Since(conn.Heard()); wait > 0 {
			continue
		}
		wait = quiet
		probed := make(chan struct{})
		go func() {
			defer close(probed)
			// All requests on the connection share the probe, so the probe must continue if this request is cancelled.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
			defer cancel()
			_ = conn.Probe(ctx) // a failed probe closes the connection, which fails the request
		}()
		for silent := true; silent; {
			select {
			case <-probed:
				silent = false
			case <-ctx.Done():
				return
			case <-time.After(failoverPollInterval):
				if a.failedOver != nil && a.failedOver(ctx, address) {
					giveUp(errFailedOver)
					return
				}
			}
		}
	}
}

// otherBrokers returns all known broker addresses except address.
func (c *Client) otherBrokers(address string) (out []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.brokers {
		if b != address {
			out = append(out, b)
		}
	}
	return out
}

// queryOtherBrokers tries every broker but the excluded one and returns the first successful response.
func queryOtherBrokers[R any](ctx context.Context, c *Client, excluded, kind string, request any) (reply R, ok bool) {
	for _, address := range c.otherBrokers(excluded) {
		ctx, cancel := context.WithTimeout(ctx, idleThreshold)
		conn, err := c.getConn(ctx, address)
		if err == nil {
			err = conn.Call(ctx, kind, request, &reply)
		}
		cancel()
		if err == nil {
			return reply, true
		}
	}
	return reply, false
}

// enoughBrokersRunning reports whether fewer brokers are unreachable than the replication factor. If so, every
// partition of a new topic gets at least one live replica. Pass 0 for the default replication factor.
func (c *Client) enoughBrokersRunning(ctx context.Context, replication int) bool {
	m, err := c.Metadata(ctx)
	if err != nil {
		return false
	}
	unreachable := 0
	for _, b := range m.Brokers {
		if _, err := c.getConn(ctx, b.Address); err != nil {
			unreachable++
		}
	}
	return unreachable < cmp.Or(replication, min(3, len(m.Brokers)))
}
