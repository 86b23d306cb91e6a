// Package wire (teaching API) implements Logbook's native protocol of length-prefixed JSON frames. Applications see
// its Error type, which package client returns.
//
//	u32 length, big-endian
//	{"v":1,"id":7,"type":"produce","payload":{…}}
//
// PROTOCOL.md, which is generated from the types in this package, lists every message and field. The general rules are:
//
//   - Each request gets one response with the same ID. Requests may be pipelined, and responses may arrive out of
//     order. Records sent on one connection to one partition are stored in request order.
//   - A response has the type of its request, or the type "error" with a machine-readable code and a message.
//   - Keys and values in JSON are base64 strings, and null differs from "". Produce requests and fetch responses may
//     instead carry binary record batches after the JSON; see Split.
//   - Offsets, times and sizes are integers of up to 63 bits. Decoding them as floating point loses precision beyond
//     2^53.
//   - Unknown fields are ignored and missing fields are zero. The version in "v" changes only for incompatible changes,
//     and is currently 1.
//   - The set of requests is frozen, but optional fields may be added. New features use the Kafka protocol.
//   - If the broker requires authentication, the first request must be "hello". Otherwise "hello" is optional.
//
// The length prefix is checked against a limit, and buffers grow only as data arrives.
package wire
