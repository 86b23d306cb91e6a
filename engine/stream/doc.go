// Package stream (public API) provides producers, consumers, group members and transactions. They work over any
// Transport: a directory (package engine), Logbook's brokers (package client) or a Kafka cluster (package
// kafkaclient).
//
// # Positions
//
// A reader tracks two offsets. The position, held in memory, is the offset of the next record to return; fetching and
// seeking move it. The committed offset is durable and is where reading resumes after a restart; only a commit moves
// it, and never backward. The usual cycle of fetch, process and commit gives at-least-once delivery, because a crash
// before the commit redelivers the records. For exactly-once processing, a TransactionalProducer commits the offsets
// atomically with the output records.
//
// If retention has deleted the next record, reading fails with an *OutOfRangeError unless a Reset policy is set.
//
// # Errors
//
// Broker errors have type *failure.Error; test their codes with errors.Is. Transports retry transient errors. Package
// [logbook/engine] states the rules for memory, Close, contexts and outages.
package stream
