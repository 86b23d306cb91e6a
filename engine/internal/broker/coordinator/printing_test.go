package coordinator_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/record"
)

// printLogChanges prints what the broker has appended to, or deleted from, the partitions of
// __groups that it leads. An appended record is not necessarily replicated yet.
func (b *broker) printLogChanges() {
	for id := range b.c.groupPartitions {
		p := partition{Topic: coordinator.GroupsTopic, ID: id}
		now, err := b.node.PartitionState(p)
		if err != nil {
			continue
		}
		was, known := b.printed[p]
		b.printed[p] = now
		if !known || was.LeaderEpoch != now.LeaderEpoch {
			continue
		}

		if now.LogEndOffset > was.LogEndOffset {
			b.printRecords(p, was.LogEndOffset)
		}
		if now.LogStartOffset > was.LogStartOffset {
			b.c.printf("%d deletes the first %d records of %s", b.id, now.LogStartOffset, p)
		}
	}
}

func (b *broker) printRecords(p partition, from int64) {
	for r, err := range b.node.LocalRecords(p) {
		require.NoError(b.c.t, err)
		if r.Offset >= from {
			b.c.printf("%d appends: %s", b.id, b.c.describeRecord(r))
		}
	}
}

// storedOffset is an offset as __groups stores it, alone or in a transaction's pending offsets.
type storedOffset struct {
	Of        partition
	Offset    int64
	Overruled bool
	coordinator.OffsetMetadata
}

// describeRecord decodes a record of __groups without the coordinator's own types, so that a change
// of the stored format shows in the transcripts.
func (c *cluster) describeRecord(r record.Record) string {
	var key struct {
		Group, Topic  string
		Partition     int
		Producer      *int64
		Transactional string `json:"transactional_id"`
		Members       map[string]any
	}
	require.NoError(c.t, json.Unmarshal(r.Key, &key))
	decode := func(value any) { require.NoError(c.t, json.Unmarshal(r.Value, value)) }

	var subject, value string
	switch {
	case key.Members != nil:
		subject = key.Group + " members"
		for protocol := range key.Members {
			value = "(" + protocol + ")"
		}
	case key.Transactional != "":
		subject = key.Transactional
		if r.Value != nil {
			var t txn
			decode(&t)
			value = describeTransaction(t)
		}
	case key.Producer != nil && key.Group == "":
		return "no-op"
	case key.Producer != nil:
		subject = key.Group + " pending"
		if r.Value != nil {
			var pending []storedOffset
			decode(&pending)
			value = joinEach(pending, " ", describePending)
		}
	case key.Topic != "":
		subject = fmt.Sprintf("%s %s/%d", key.Group, key.Topic, key.Partition)
		if r.Value != nil {
			var o storedOffset
			decode(&o)
			value = "= " + describeOffset(o.Offset, o.OffsetMetadata)
		}
	default:
		subject = key.Group + " members"
		if r.Value != nil {
			value = "(native)"
		}
	}
	return subject + " " + cmp.Or(value, "deleted")
}

func describePending(o storedOffset) string {
	if o.Overruled {
		return fmt.Sprintf("%s=%d (superseded)", o.Of, o.Offset)
	}
	return fmt.Sprintf("%s=%d", o.Of, o.Offset)
}

func describeOffset(offset int64, note coordinator.OffsetMetadata) string {
	s := fmt.Sprint(offset)
	if note.Metadata != "" {
		s += fmt.Sprintf(" with %d bytes of metadata", len(note.Metadata))
	}
	if note.Deliveries != "" {
		s += " with deliveries " + note.Deliveries
	}
	return s
}

func describeTransaction(t txn) string {
	s := fmt.Sprintf("%s, %s", t.State, describeProducer(t.Producer))
	if len(t.Partitions) > 0 {
		s += fmt.Sprint(", partitions ", t.Partitions)
	}
	if len(t.Groups) > 0 {
		s += fmt.Sprint(", groups ", t.Groups)
	}
	return s
}

func describeProducer(p coordinator.Producer) string {
	return fmt.Sprintf("producer %d epoch %d", p.ID, p.Epoch)
}

func outcome(commit bool) string {
	if commit {
		return "commit"
	}
	return "abort"
}

func joinEach[T any](all []T, separator string, describe func(T) string) string {
	var parts []string
	for _, v := range all {
		parts = append(parts, describe(v))
	}
	return strings.Join(parts, separator)
}

// describePartitions prints a value for each partition, or "none".
func describePartitions[T any](values map[partition]T, describe func(T) string) string {
	sorted := slices.SortedFunc(maps.Keys(values), partition.Compare)
	return cmp.Or(joinEach(sorted, " ", func(p partition) string {
		return p.String() + "=" + describe(values[p])
	}), "none")
}

// logPrinter copies a coordinator's log messages to the transcript, if that has asked for them.
type logPrinter struct{ b *broker }

func (l logPrinter) Write(line []byte) (int, error) {
	if l.b.c.showLog {
		l.b.c.printf("%d logs: %s", l.b.id, strings.TrimSpace(strings.TrimPrefix(string(line), "msg=")))
	}
	return len(line), nil
}

func omitNoise(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey || a.Key == slog.LevelKey || a.Key == "broker" {
		return slog.Attr{}
	}
	return a
}
