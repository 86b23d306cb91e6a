package wire

// DescribeCluster requests the cluster's status.
type DescribeCluster struct {
	Storage bool `json:"storage,omitempty" doc:"also describe the disk and the replicas of the broker that answers"`
}

// BrokerStorage describes a broker's disk and its replicas.
type BrokerStorage struct {
	Broker    BrokerID        `json:"broker"`
	DiskBytes int64           `json:"disk_bytes" doc:"size of the volume that has the data directory; -1: unknown"`
	FreeBytes int64           `json:"free_bytes" doc:"free space on that volume; -1: unknown"`
	Replicas  []StoredReplica `json:"replicas"`
}

// StoredReplica reports the disk space that one partition replica uses.
type StoredReplica struct {
	Topic          string `json:"topic"`
	Partition      int    `json:"partition"`
	Bytes          int64  `json:"bytes" doc:"on disk"`
	LogStartOffset int64  `json:"log_start"`
	HighWatermark  int64  `json:"high_watermark" doc:"as this broker knows it"`
}
