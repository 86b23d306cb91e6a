package legacydata

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"logbook/engine/commitlog"
	"logbook/engine/record"
)

// offsetsBatch is the number of committed offsets per batch.
const offsetsBatch = 500

// copyOffsets copies the committed offsets from the old offsets log to the internal __groups topic. It is safe to
// repeat after a crash, because the last record for each key wins.
func (d *Directory) copyOffsets() error {
	from := filepath.Join(d.Path, offsetsDir)
	opt := d.Log
	opt.Format = record.V2 // committed offsets are always stored as v2 record batches
	old, err := commitlog.Open(from, opt)
	if err != nil {
		return err
	}
	records, err := readCommittedOffsets(old)
	if err = errors.Join(err, old.Close()); err != nil {
		return &Error{File: from, Err: err}
	}
	to, err := commitlog.Open(d.partitionDir(groupsTopic, 0), opt)
	if err != nil {
		return err
	}
	for len(records) > 0 && err == nil {
		n := min(len(records), offsetsBatch)
		_, err = to.Append(records[:n]...)
		records = records[n:]
	}
	return errors.Join(err, to.Close())
}

// readCommittedOffsets returns the latest commit for each group and partition, in the current format.
func readCommittedOffsets(l *commitlog.Log) ([]record.Record, error) {
	at := map[string]int{}
	var out []record.Record
	for r, err := range l.Records(l.StartOffset()) {
		if err != nil {
			return nil, err
		}
		next, err := convertOffsetRecord(r)
		if err != nil {
			return nil, fmt.Errorf("the record at offset %d is not a valid offset commit: %w", r.Offset, err)
		}
		if i, known := at[string(next.Key)]; known {
			out[i] = next
			continue
		}
		at[string(next.Key)] = len(out)
		out = append(out, next)
	}
	return out, nil
}

// convertOffsetRecord converts a commit from the old offsets log to a record of the internal __groups topic.
func convertOffsetRecord(r record.Record) (record.Record, error) {
	var from struct {
		Consumer, Topic string
		Partition       int
	}
	to := struct {
		Group     string `json:"group"`
		Topic     string `json:"topic,omitempty"`
		Partition int    `json:"partition,omitempty"`
	}{}
	var value struct {
		Version int    `json:"version"`
		Offset  *int64 `json:"offset"`
	}
	if err := json.Unmarshal(r.Key, &from); err != nil {
		return record.Record{}, err
	}
	if err := json.NewDecoder(bytes.NewReader(r.Value)).Decode(&value); err != nil {
		return record.Record{}, err
	}
	if from.Consumer == "" || from.Topic == "" || value.Version != 1 || value.Offset == nil || *value.Offset < 0 {
		return record.Record{}, fmt.Errorf("a field is missing or invalid in the offset commit's key %s or value %s", r.Key, r.Value)
	}
	to.Group, to.Topic, to.Partition = from.Consumer, from.Topic, from.Partition
	key, err := json.Marshal(to)
	if err != nil {
		return record.Record{}, err
	}
	return record.Record{Key: key, Value: fmt.Append(nil, *value.Offset), Timestamp: r.Timestamp}, nil
}
