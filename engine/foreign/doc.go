// Package foreign (public API) reads the data directories of other log systems, so that their records can
// be imported. It supports Apache Kafka and two small Kafka-like projects, named PyStream and kafka-lite. It never
// writes, locks or repairs a directory. Directory implements stream.Transport, so package mirror can copy from it.
//
// PyStream stores one file per partition, and committed offsets in a separate directory:
//
//	data/events/topic.meta                        {"version":1,"name":"events","partition_count":3}
//	data/events/partition-000000/log.bin          the partition's records, in record format 0
//	offsets/analytics-worker/events/partition-000000.offset
//	                                              {"version":1,"offset":123}
//
// A PyStream cluster has such files for each broker. The log of the leader named in cluster.meta is authoritative;
// extra records on other brokers were rolled back by a failover. Open fails if an active replica diverges from the
// leader:
//
//	cluster-data/cluster.meta                     brokers, topics, and each partition's leader and active replicas
//	cluster-data/broker-000001/topics/events/partition-000000/log.bin
//
// kafka-lite stores segment files named by their base offset, in record format 1:
//
//	data/events/0/00000000000000000000.log        or events/partition-0, or events-0
//	data/events/0/00000000000000000047.log
//
// Package kafkadir describes Kafka's layout. Reads are read_committed: they skip aborted transactions and, while a
// broker is running on the directory, stop at the last stable offset. Committed offsets come from __consumer_offsets.
//
// An incomplete record at the end of a log is treated as the original system would treat it. For PyStream it is
// corruption. kafka-lite would truncate it at startup, so this package skips it and lists it in Directory.Tails.
package foreign
