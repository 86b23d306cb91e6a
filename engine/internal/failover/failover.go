// Package failover holds the request that "logbook failover" sends to a broker.
package failover

// Request is a wire.PartitionRequest with one more field. Brokers before 1.5.1 ignore that field,
// and so refuse the election.
type Request struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Unclean   bool   `json:"unclean,omitempty" doc:"accept a loss of records; quorum controller only"`
}
