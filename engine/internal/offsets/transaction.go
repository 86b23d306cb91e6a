package offsets

import "time"

// OpenTransaction identifies the transaction that holds back a partition's last stable offset.
type OpenTransaction struct {
	ProducerID int64
	// TransactionalID is empty, and Started is zero, if the caller may not describe the transaction or if no reachable
	// coordinator knows it.
	TransactionalID string
	Started         time.Time
}
