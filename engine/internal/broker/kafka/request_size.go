package kafka

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file estimates the memory needed to decode a request. JoinGroup and SyncGroup requests can be very large,
// because applications embed their own state in subscriptions and assignments. Decoding does not copy that state, so
// above maxSmallRequest the estimate counts array entries instead of bytes.

// mayBeLarge reports whether requests with this API key may be larger than maxSmallRequest.
func mayBeLarge(key int16) bool {
	k := kmsg.Key(key)
	return k == kmsg.Produce || k == kmsg.JoinGroup || k == kmsg.SyncGroup
}

// entrySize is an upper bound on the memory overhead of one decoded array entry.
const entrySize = 100

// decodedSize estimates the extra memory needed to decode a request.
func decodedSize(h header) int64 {
	if len(h.body) <= maxSmallRequest {
		return decodeExpansion * int64(len(h.body))
	}
	return entrySize * (1 + int64(countEntries(h)))
}

// countEntries returns the number of protocols in a JoinGroup request, or of assignments in a SyncGroup request.
func countEntries(h header) int32 {
	b := kbin.Reader{Src: h.body}
	flexible := h.version >= 4
	if kmsg.Key(h.key) == kmsg.JoinGroup {
		flexible = h.version >= 6
	}
	text := func() {
		if flexible {
			b.CompactNullableBytes()
		} else if n := int(b.Int16()); n > 0 {
			b.Span(n)
		}
	}
	text() // skip the group ID
	b.Int32()
	switch kmsg.Key(h.key) {
	case kmsg.JoinGroup:
		if h.version >= 1 {
			b.Int32()
		}
		text() // skip the member ID
		if h.version >= 5 {
			text()
		}
		text() // skip the protocol type
	case kmsg.SyncGroup:
		text()
		if h.version >= 3 {
			text()
		}
		if h.version >= 5 {
			text()
			text()
		}
	}
	if flexible {
		return max(0, b.CompactArrayLen())
	}
	return max(0, b.ArrayLen())
}
