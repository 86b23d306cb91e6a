package coordinator

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/topic"
)

// Logbook 1.0.0 does not persist group membership. If it committed offsets after a newer release stored the members,
// the member list may be stale, so replay discards the list.
func TestLegacyCommitDiscardsStoredMembership(t *testing.T) {
	p := Partition{Topic: "t"}
	members := membershipRecord("g", membership{Classic: json.RawMessage(`{"generation":1}`)})
	present, earlier := offsetRecord("g", p, committedOffset{topic: topic.ID{1}}), offsetRecord("g", p, committedOffset{})
	for name, c := range map[string]struct {
		records []record.Record
		kept    bool
	}{
		"commits of this release":             {[]record.Record{members, present}, true},
		"commits of 1.0.0 after the members":  {[]record.Record{members, earlier}, false},
		"commits of 1.0.0 before the members": {[]record.Record{earlier, members}, true},
	} {
		s, err := replayLog(func(yield func(record.Record, error) bool) {
			for _, r := range c.records {
				if !yield(r, nil) {
					return
				}
			}
		})
		require.NoError(t, err, name)
		assert.Equal(t, c.kept, s.groups["g"].classic != nil, name)
		assert.Contains(t, s.groups["g"].offsets, p, name)
	}
}

// Release 1.6 stores no number with pending offsets, and ignores the one that later releases add.
func TestStoredPendingOffsets(t *testing.T) {
	p, producer := Partition{Topic: "t", ID: 1}, int64(7)
	for text, number := range map[string]int64{
		`[{"of":{"topic":"t","partition":1},"offset":5}]`:                 0,
		`[{"of":{"topic":"t","partition":1},"offset":5,"transaction":3}]`: 3,
	} {
		s := newStoredState()
		require.NoError(t, s.applyTxnRecord(recordKey{Group: "g", Producer: &producer}, []byte(text)))

		pending := s.groups["g"].pending[producer]
		assert.EqualValues(t, 5, pending[p].Offset)
		assert.Equal(t, number, latestTransaction(pending))
	}
}
