package coordinator_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/record"
)

func TestStoredCommitOf(t *testing.T) {
	const key = `{"group":"g","topic":"t","partition":2}`
	commit := func(offset int64, epoch int32, metadata string) *coordinator.StoredCommit {
		return &coordinator.StoredCommit{
			Group: "g", Partition: partition{Topic: "t", ID: 2}, Offset: offset,
			Note: coordinator.OffsetMetadata{LeaderEpoch: epoch, Metadata: metadata},
		}
	}
	removed := commit(0, -1, "")
	removed.Removed = true

	for name, c := range map[string]struct {
		key, value string
		want       *coordinator.StoredCommit
	}{
		"commit":          {key, `{"offset":7,"leader_epoch":3,"metadata":"m"}`, commit(7, 3, "m")},
		"plain number":    {key, `7`, commit(7, -1, "")},
		"tombstone":       {key, ``, removed},
		"share state":     {key, `{"offset":7,"version":1}`, nil},
		"members":         {`{"group":"g"}`, `{}`, nil},
		"pending offsets": {`{"group":"g","producer":1}`, `[]`, nil},
		"invalid key":     {`g`, `7`, nil},
		"invalid value":   {key, `{"offset":"seven"}`, nil},
	} {
		got, ok := coordinator.StoredCommitOf(record.Record{Key: []byte(c.key), Value: []byte(c.value)})
		if assert.Equal(t, c.want != nil, ok, name) && ok {
			assert.Equal(t, *c.want, got, name)
		}
	}
}
