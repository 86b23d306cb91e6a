package coordinator

import (
	"errors"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// onLoadError returns the error to send to clients when the coordinator cannot load partition p. Log corruption
// becomes a retriable error if another in-sync replica can take over. Otherwise the corruption error is returned as
// is, and remembered for later requests.
func (c *shardSet) onLoadError(p Partition, inSync int, err error) error {
	if e, ok := errors.AsType[*failure.Error](err); !ok || e.Code != failure.Damaged {
		return err
	}
	if inSync > 1 {
		return fault.Unavailable("the group log is corrupt on this broker, and another broker will take over: %v", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.corrupt[p] = err
	return err
}

// loadError returns the corruption error from the last attempt to load p, if any.
func (c *shardSet) loadError(p Partition) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.corrupt[p]
}
