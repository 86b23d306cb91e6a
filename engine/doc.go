// Package engine opens a directory as an embedded Kafka-style event log, with topics, partitions and consumer groups.
//
// # Where to start
//
//   - For one log, use this package.
//   - For failures, use [logbook/engine/lab/stage]: a cluster in virtual time, whose brokers you cut off or power off.
//   - For Kafka clients, use [logbook/engine/kafkatest]: brokers that they can connect to, inside a test.
//
// # One log
//
// [Open] returns an [Engine], which has the methods of [stream.Client]: OpenTopic, Producer, Consumer, JoinGroup,
// TransactionalProducer. Package stream has the types that those methods return, and package record has the record type.
//
// client.Dial and kafkaclient.Dial provide the same API for a cluster. README.md in this directory lists all packages
// by audience.
package engine
