package coordinator

import (
	"encoding/json"

	"logbook/engine/record"
)

// StoredCommit is a decoded offset commit record. It is used to serve Kafka clients that read __consumer_offsets.
type StoredCommit struct {
	Group     string
	Partition Partition
	Offset    int64
	Note      OffsetMetadata
	Removed   bool // the record is a tombstone
}

// StoredCommitOf decodes an offset commit record from the __groups topic. It returns false for other record types.
func StoredCommitOf(r record.Record) (c StoredCommit, ok bool) {
	var e recordKey
	if json.Unmarshal(r.Key, &e) != nil || e.Topic == "" || e.Producer != nil {
		return c, false
	}
	c = StoredCommit{Group: e.Group, Partition: Partition{Topic: e.Topic, ID: e.Partition}, Note: OffsetMetadata{LeaderEpoch: -1}, Removed: len(r.Value) == 0}
	if c.Removed {
		return c, true
	}
	if r.Value[0] != '{' {
		return c, json.Unmarshal(r.Value, &c.Offset) == nil
	}
	v := struct {
		Offset int64 `json:"offset"`
		*OffsetMetadata
	}{OffsetMetadata: &c.Note}
	if json.Unmarshal(r.Value, &v) != nil {
		return c, false
	}
	c.Offset = v.Offset
	return c, c.Note.Version == 0
}
