// Package kafkadir reads an Apache Kafka data directory and lets a Logbook broker serve it in place.
//
// A Kafka 3.3 or later broker in KRaft mode has this layout in its log.dirs:
//
//	meta.properties                               cluster, node and directory IDs
//	__cluster_metadata-0/00000000000000000000.log the metadata log: topics, IDs and settings
//	__cluster_metadata-0/….checkpoint             a metadata snapshot
//	flights-0/00000000000000000000.log            a segment of v2 record batches
//	flights-0/00000000000000000000.index          and .timeindex, .txnindex, .snapshot: rebuildable
//	flights-0/partition.metadata                  the topic's id
//	__consumer_offsets-0/…                        committed offsets
//	__share_group_state-0/…                       the start offsets of share groups
//	__transaction_state-0/…                       transaction coordinator state
//	log-start-offset-checkpoint                   log start offsets set by DeleteRecords
//	.lock                                         locked by the process that owns the directory
//
// [Read] loads a directory's metadata. [FS] is a file system that lets a Logbook broker use Kafka's segment files as its
// own. The broker keeps its indexes and recovery points in memory, and rebuilds them on each start. It stores its own
// metadata log and group state in a separate data directory.
//
// Kafka can be restarted on the directory whenever Logbook is stopped. To allow that, the [WriteBack] type writes topic
// changes, the positions of groups and open transactions back to Kafka's internal topics. It tags its offset commits with a
// record header, to tell them from commits made later through Kafka.
package kafkadir
