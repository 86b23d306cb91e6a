// Package cluster (teaching API) runs several brokers in one process. The caller triggers failover, replica catch-up
// and recovery by calling methods, so that each step can be observed. The data is laid out as follows:
//
//	<root>/__cluster_metadata/          the metadata log, with each partition's leader and ISR
//	<root>/broker-000001/               a broker's replicas; see package node
//
// Each broker is a node.Node, and messages go directly to the recipient's inbox, without a network. The controller
// (controller.Ledger) is separate from the brokers and keeps running when they stop.
//
// For Kafka's automatic failover, with network partitions and power failures, use
// [logbook/engine/lab/stage]. For brokers that Kafka clients can connect to, use
// [logbook/engine/kafkatest].
package cluster
