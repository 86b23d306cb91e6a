// Package frames writes records as bytes and reads them back.
//
// A frame has this layout, with big-endian integers:
//
//	checksum  4 bytes  CRC-32C (Castagnoli) of all that follows in the frame
//	length    4        bytes that follow the length
//	offset    8
//	nanos     8        since 1970
//	key       4 + n    its length, -1 for nil, then its bytes
//	value     4 + n    its length, -1 for nil, then its bytes
//
// A key and a value may have up to 1 MB together.
//
// Before you begin: the length is not needed by a decoder that trusts its bytes. What would go
// wrong without it, and what would go wrong if the checksum did not cover it?
package frames

import "logbook/tutorials/track/judge"

// Frame is a stored record. A nil key or value is distinct from an empty one.
type Frame struct {
	Offset     int64
	Nanos      int64 // since 1970
	Key, Value []byte
}

// Encode returns a frame's bytes.
func Encode(f Frame) []byte {
	panic(judge.YourTurn("write Encode in frames.go"))
}

// Decode parses the frame at the start of data and returns its size in bytes. It returns an error if the frame is
// truncated or corrupt. Validate every length before you use it.
func Decode(data []byte) (f Frame, size int, err error) {
	panic(judge.YourTurn("write Decode in frames.go"))
}
