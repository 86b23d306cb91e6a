package engine_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

// Overdue retention and compaction run for a program that writes, however briefly, and never for one that only reads.
func TestOnlyWritersRunMaintenance(t *testing.T) {
	type program func(context.Context, *engine.Engine) error
	job := record.Record{Key: []byte("k"), Value: []byte("v")}
	appendOne := func(ctx context.Context, e *engine.Engine) error {
		other, err := e.Topic(ctx, "other")
		if err == nil {
			_, err = other.Append(ctx, job)
		}
		return err
	}
	for name, c := range map[string]struct {
		run             program
		manual, deletes bool
	}{
		"opens": {run: func(context.Context, *engine.Engine) error { return nil }},
		"commits offsets": {run: func(ctx context.Context, e *engine.Engine) error {
			return e.SetOffsets(ctx, "readers", map[stream.Partition]int64{{Topic: "jobs"}: 1})
		}},
		"mistypes a topic": {run: func(ctx context.Context, e *engine.Engine) error {
			_, err := e.OpenTopic(ctx, "jbos", 1, nil)
			return err
		}},
		"appends":                         {run: appendOne, deletes: true},
		"appends with manual maintenance": {run: appendOne, manual: true},
		"appends in a transaction": {deletes: true, run: func(ctx context.Context, e *engine.Engine) error {
			p, err := e.TransactionalProducer(ctx, "x", stream.TransactionOptions{})
			if err != nil {
				return err
			}
			return p.Transact(ctx, func(tx *stream.Transaction) error { return tx.Append(ctx, "other", job) })
		}},
		"changes a setting": {deletes: true, run: func(ctx context.Context, e *engine.Engine) error {
			return e.AlterTopic(ctx, "jobs", stream.TopicChange{Set: map[string]string{"retention.ms": "2000"}})
		}},
		"calls Maintain": {deletes: true, run: func(_ context.Context, e *engine.Engine) error { return e.Maintain() }},
	} {
		for policy, left := range map[string]int{"delete": 0, "compact": 1} {
			for _, stay := range []time.Duration{0, 2 * time.Minute} {
				synctest.Test(t, func(t *testing.T) {
					ctx, disk := t.Context(), vfs.NewMem()
					e, err := engine.Open("data", engine.Options{FS: disk})
					require.NoError(t, err)
					settings := map[string]string{"cleanup.policy": policy, "retention.ms": "1s", "segment.ms": "1s"}
					jobs, err := e.EnsureTopic(ctx, stream.Topic{Name: "jobs", Partitions: 1, Settings: settings})
					require.NoError(t, err)
					_, err = e.OpenTopic(ctx, "other", 1, nil)
					require.NoError(t, err)
					for range 10 {
						_, err := jobs.Append(ctx, job)
						require.NoError(t, err)
					}
					require.NoError(t, e.Close())
					time.Sleep(time.Hour)

					want := 10
					if c.deletes {
						want = left
					}
					e, err = engine.Open("data", engine.Options{FS: disk, ManualMaintenance: c.manual})
					require.NoError(t, err)
					require.NoError(t, c.run(ctx, e), name)
					if stay > 0 {
						time.Sleep(stay)
						assert.Equal(t, want, countJobs(t, e), "%s, %s, while open", name, policy)
					}
					require.NoError(t, e.Close())
					e, err = engine.Open("data", engine.Options{FS: disk})
					require.NoError(t, err)
					assert.Equal(t, want, countJobs(t, e), "%s, %s, open for %s", name, policy, stay)
					require.NoError(t, e.Close())
				})
			}
		}
	}
}

func countJobs(t *testing.T, e *engine.Engine) (n int) {
	jobs, err := e.Topic(t.Context(), "jobs")
	require.NoError(t, err)
	first, _, err := jobs.Offsets(t.Context(), 0)
	require.NoError(t, err)
	for _, err := range jobs.Records(t.Context(), 0, first) {
		require.NoError(t, err)
		n++
	}
	return n
}
