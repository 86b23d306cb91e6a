package cluster

import (
	"errors"
	"fmt"
)

// ErrClosed is returned after Close.
var ErrClosed = errors.New("cluster: already closed; reopen the cluster before using it")

// BrokerDownError reports that a broker is not running.
type BrokerDownError struct{ Broker BrokerID }

func (e *BrokerDownError) Error() string {
	return fmt.Sprintf("cluster: broker %d is down; start it", e.Broker)
}
