// Package sim (teaching API) is a deterministic simulator that runs a cluster in one goroutine, in virtual time.
// The brokers run the production code. Their disks crash, fail and corrupt data, and the network delays, drops,
// duplicates, reorders and partitions. The workload has producers, consumers and a consumer group.
//
// A seed determines the faults, the fate of each message, and which unsynced bytes a crash loses.
// The same seed gives the same trace, byte for byte. To choose each fault yourself, use
// [logbook/engine/lab/stage].
//
// Each run checks these guarantees: no acknowledged record is lost, only written records are read, all clients see the
// same record at an offset, replicas agree below the high watermark, an epoch has one leader, a partition has one owner
// per generation, committed offsets never decrease, histories are linearizable, and writes resume after the faults end.
//
// RunSwarm gives each run a random subset of the features and faults, such as compaction, transactions and power
// failures (swarm testing). It checks every replica against the responses that the clients received.
package sim
