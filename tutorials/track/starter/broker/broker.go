// Package broker serves Kafka clients. It has one topic, "events", with one partition, stored in your
// log from lessons 02 to 04. You build it in two steps:
//
//   - 08: ApiVersions and Metadata. Clients ask these first.
//   - 15: Produce, Fetch and ListOffsets.
//
// A request is its length (4 bytes), API key (2), version (2), correlation ID (4), client ID (a 2-byte
// length, -1 for null, then the string) and body. A response is its length, the correlation ID and a
// body. Package kmsg encodes and decodes the bodies: see RequestForKey, SetVersion, ReadFrom,
// ResponseKind and AppendTo. Support these versions, and list them in the ApiVersions response:
//
//	ApiVersions 0    for any other version, respond in v0 with error 35 and the same list
//	Metadata    1    broker 1, at the listener's address, leads; error 3 for an unknown topic
//	Produce     3    decode the batch with record.V2.Parse and Frame.Records
//	Fetch       4    encode a batch with record.V2.AppendFrames
//	ListOffsets 1    timestamp -2 asks for the log start offset, -1 for the log end offset
//
// For step 15, kcat also needs these:
//
//   - Accept requests of up to 1,000,000 bytes.
//   - In a Fetch response, set HighWatermark and LastStableOffset to the log end offset.
//   - Without records, even after an error, send an empty RecordBatches, never nil.
//   - Answer a Fetch beyond the log end offset with error 1.
//   - Neither store nor acknowledge a corrupt batch. Kafka answers with error 2.
//
// Step 15 does not grade compression. Nor does it check that you report a failed append, limit the
// length of a request, or send no response for acks=0, although a real broker must do all three.
//
// Before you begin: clients send a request without waiting for the previous response. In which order
// must you respond? What could go wrong if you trust a length from the network?
package broker

import (
	"net"

	"logbook/engine/vfs"
	"logbook/tutorials/track/judge"
)

// Serve serves clients until the listener is closed.
func Serve(ln net.Listener, fsys vfs.FS, dir string) error {
	panic(judge.YourTurn("write Serve in broker.go"))
}
