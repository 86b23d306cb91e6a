package mirror_test

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

func open(t *testing.T, where string) *opener.Log {
	t.Helper()
	log, err := opener.Open(where)
	require.NoError(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

func directory(t *testing.T) *opener.Log { return open(t, filepath.Join(t.TempDir(), "data")) }

// fillTopic creates a three-partition topic with keys, tombstones and headers. It deletes the first records of one
// partition and commits offsets for a group.
func fillTopic(t *testing.T, log *opener.Log, n int) {
	t.Helper()
	h, err := log.CreateTopic(t.Context(), "flights", 3, nil)
	require.NoError(t, err)
	began := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	var batches [3][]record.Record
	for i := range n {
		r := record.Record{Timestamp: began.Add(time.Duration(i) * time.Second), Value: fmt.Appendf(nil, "value %d", i)}
		switch i % 4 {
		case 1:
			r.Key = fmt.Appendf(nil, "key %d", i)
		case 2:
			r.Key, r.Value = []byte{}, nil // a tombstone with an empty key
		case 3:
			r.Headers = []record.Header{{Key: "h", Value: []byte{0xff, 0}}, {Key: "h", Value: nil}}
		}
		p := i % 3
		batches[p] = append(batches[p], r)
		if len(batches[p]) > n/300 || i >= n-3 { // at most 300 fsyncs, which are slow on macOS
			_, err := h.AppendTo(t.Context(), p, batches[p]...)
			require.NoError(t, err)
			batches[p] = nil
		}
	}
	_, err = log.DeleteRecords(t.Context(), "flights", 1, 4)
	require.NoError(t, err)
	require.NoError(t, log.SetOffsets(t.Context(), "dashboards", map[stream.Partition]int64{
		{Topic: "flights", ID: 0}: 5, {Topic: "flights", ID: 1}: 6, {Topic: "flights", ID: 2}: int64(n / 3),
	}))
}

func digests(t *testing.T, log *opener.Log) []mirror.Digest {
	t.Helper()
	d, err := mirror.Digests(t.Context(), log.Client)
	require.NoError(t, err)
	return d
}

// Records and committed offsets survive being copied from a directory to a Logbook broker, on to a Kafka listener, and
// back to a directory.
func TestRoundTrip(t *testing.T) {
	src := directory(t)
	fillTopic(t, src, 300)
	brokers, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { brokers.Close() })
	kafka := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	from := src
	for _, to := range []*opener.Log{open(t, "logbook://"+brokers.Addresses()[0]), open(t, "kafka://"+kafka.Bootstrap()), directory(t)} {
		report, err := mirror.Copy(t.Context(), from.Client, to.Client, mirror.Options{})
		require.NoError(t, err)
		require.Len(t, report.Partitions, 3)
		assert.Equal(t, mirror.Partition{Topic: "flights", Partition: 1, Records: 96}, report.Partitions[1])
		assert.Equal(t, digests(t, src), digests(t, to))
		for p, want := range []int64{5, 2, 100} { // partition 1's offset is 4 lower in the target, because 4 source records were deleted
			got, ok, err := to.Committed(t.Context(), "dashboards", "flights", p)
			require.NoError(t, err)
			assert.Equal(t, []any{want, true}, []any{got, ok}, "partition %d", p)
		}
		from = to
	}
}

// An interrupted copy resumes, and repeating a finished copy is a no-op.
func TestResume(t *testing.T) {
	src, dst := directory(t), directory(t)
	fillTopic(t, src, 9000)
	for kills := range 5 {
		ctx, kill := context.WithCancel(t.Context())
		var n atomic.Int64
		_, err := mirror.Copy(ctx, src.Client, dst.Client, mirror.Options{Copied: func(_ string, records int) {
			if n.Add(int64(records)) > int64(1500*(kills+1)) {
				kill()
			}
		}})
		kill()
		require.ErrorIs(t, err, context.Canceled)
	}
	report, err := mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
	require.NoError(t, err)
	assert.Positive(t, report.Partitions[0].Before)
	assert.Equal(t, digests(t, src), digests(t, dst))
	report, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{Topics: []string{"flights"}})
	require.NoError(t, err)
	for _, p := range report.Partitions {
		assert.Equal(t, p.Records, p.Before, "nothing is copied twice")
	}
	assert.Equal(t, digests(t, src), digests(t, dst))
}

func TestConflicts(t *testing.T) {
	src := directory(t)
	fillTopic(t, src, 30)
	for name, spoil := range map[string]func(h *stream.TopicHandle) error{
		"the records differ": func(h *stream.TopicHandle) error {
			_, err := h.AppendTo(t.Context(), 0, record.Record{Value: []byte("something else")})
			return err
		},
		"the target is longer than the source": func(h *stream.TopicHandle) error {
			for range 50 {
				if _, err := h.AppendTo(t.Context(), 2, record.Record{Value: []byte("more")}); err != nil {
					return err
				}
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			dst := directory(t)
			h, err := dst.CreateTopic(t.Context(), "flights", 3, nil)
			require.NoError(t, err)
			require.NoError(t, spoil(h))
			_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
			var conflict *mirror.ConflictError
			require.ErrorAs(t, err, &conflict)
			assert.Equal(t, name, conflict.Reason)
			_, ok, err := dst.Committed(t.Context(), "dashboards", "flights", 0)
			require.NoError(t, err)
			assert.False(t, ok, "offsets of a conflicting topic are not copied")
		})
	}
	wide := directory(t)
	_, err := wide.CreateTopic(t.Context(), "flights", 4, nil)
	require.NoError(t, err)
	_, err = mirror.Copy(t.Context(), src.Client, wide.Client, mirror.Options{})
	require.ErrorContains(t, err, "has 3 partitions in the source and 4 in the target")
}

// Clients switch to the target once a copy with Options.Follow has ended. No record is lost or processed twice.
func TestLiveMigration(t *testing.T) {
	src := directory(t)
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	dst := open(t, "kafka://"+cluster.Bootstrap())
	_, err := src.CreateTopic(t.Context(), "flights", 2, nil)
	require.NoError(t, err)
	handled := map[string]int{}
	written := 0
	// work produces n records and consumes until the group has caught up.
	work := func(log *opener.Log, n int) {
		h, err := log.Topic(t.Context(), "flights")
		require.NoError(t, err)
		m, err := log.JoinGroup(t.Context(), "dashboards", stream.MemberOptions{Topics: []string{"flights"}})
		require.NoError(t, err)
		defer func() { assert.NoError(t, m.Close()) }()
		for range n {
			_, err := h.AppendTo(t.Context(), written%2, record.Record{Value: fmt.Append(nil, written)})
			require.NoError(t, err)
			written++
		}
		for len(handled) < written {
			records, err := m.Fetch(t.Context(), 100)
			require.NoError(t, err)
			for _, r := range records {
				handled[string(r.Value)]++
			}
		}
		require.NoError(t, m.Commit(t.Context()))
	}
	work(src, 100)
	type outcome struct {
		mirror.Report
		error
	}
	// A copy ends when the source has been idle for a second. To keep it from ending early, the hold and release channels
	// pause it while the test produces and consumes.
	done, hold, release := make(chan outcome, 1), make(chan struct{}), make(chan struct{})
	go func() {
		r, err := mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{Follow: time.Second, Copied: func(string, int) { <-hold; <-release }})
		done <- outcome{r, err}
	}()
	for range 5 {
		select {
		case hold <- struct{}{}:
		case o := <-done:
			t.Fatalf("the copy ended early: %v", o.error)
		}
		work(src, 40)
		release <- struct{}{}
	}
	close(hold)
	close(release)
	o := <-done
	require.NoError(t, o.error)
	assert.Equal(t, digests(t, src), digests(t, dst))
	work(dst, 50)
	assert.Len(t, handled, 350)
	for v, n := range handled {
		assert.Equal(t, 1, n, "record %s", v)
	}
}

func TestSettingsAreCarriedOver(t *testing.T) {
	src := directory(t)
	_, err := src.Create(t.Context(), stream.Topic{Name: "flights", Partitions: 1, Settings: topic.Settings{"cleanup.policy": "compact", "retention.ms": "5000"}})
	require.NoError(t, err)
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	back := directory(t)
	dst := open(t, "kafka://"+cluster.Bootstrap())
	for _, step := range [][2]*opener.Log{{src, dst}, {dst, back}} {
		_, err := mirror.Copy(t.Context(), step[0].Client, step[1].Client, mirror.Options{})
		require.NoError(t, err)
		h, err := step[1].Topic(t.Context(), "flights")
		require.NoError(t, err)
		assert.Equal(t, topic.Settings{"cleanup.policy": "compact", "retention.ms": "5000"}, h.Settings())
	}
}

// Large records are copied, and a topic that is listed twice is copied once.
func TestLargeRecordsAreCopied(t *testing.T) {
	src := directory(t)
	h, err := src.Create(t.Context(), stream.Topic{Name: "films", Partitions: 1, Settings: topic.Settings{"max.message.bytes": "5000000"}})
	require.NoError(t, err)
	for _, size := range []int{1, 950_000, 2_000_000, 1} {
		_, err := h.Append(t.Context(), record.Record{Key: []byte("k"), Value: bytes.Repeat([]byte{'x'}, size)})
		require.NoError(t, err)
	}
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	dst, back := open(t, "kafka://"+cluster.Bootstrap()), directory(t)
	for _, step := range [][2]*opener.Log{{src, dst}, {dst, back}} {
		report, err := mirror.Copy(t.Context(), step[0].Client, step[1].Client, mirror.Options{Topics: []string{"films", "films"}})
		require.NoError(t, err)
		assert.Equal(t, []mirror.Partition{{Topic: "films", Records: 4}}, report.Partitions)
	}
	assert.Equal(t, digests(t, src), digests(t, back))
}

// A record that exceeds the usual batch size limit is copied too.
func TestVeryLargeRecordsAreCopied(t *testing.T) {
	src, dst := directory(t), directory(t)
	h, err := src.Create(t.Context(), stream.Topic{Name: "films", Partitions: 1, Settings: topic.Settings{"max.message.bytes": "50000000"}})
	require.NoError(t, err)
	_, err = h.Append(t.Context(), record.Record{Value: make([]byte, 40_000_000)})
	require.NoError(t, err)
	_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
	require.NoError(t, err)
	assert.Equal(t, digests(t, src), digests(t, dst))
}
