// Package kafka serves the Kafka protocol, so that unmodified Kafka clients can produce, consume, use
// groups and transactions, and administer the cluster. It authorizes and validates requests, including their record
// batches, and translates them into calls to package service, which owns the logs.
//
// Messages are encoded with kmsg, which is generated from Kafka's protocol definitions, and error codes come from kerr.
// A produced batch is normally stored as received, and a fetch returns the stored bytes.
//
// As in Kafka, a connection's responses are sent in request order. Produce requests are pipelined so that they can
// share an fsync. After any other request, the next one is read only when the response has been written.
//
// Keys lists the supported API keys and versions. The comment on each handler notes the relevant KIPs and version
// differences.
package kafka
