package main

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// faultyTrim is a transport on which deleting records from partition 1 has a fixed result.
type faultyTrim struct {
	stream.Transport
	err error // if nil, the request succeeds without deleting anything
}

func (f faultyTrim) DeleteRecords(ctx context.Context, p stream.Partition, below int64) (int64, error) {
	if p.ID == 1 {
		return 0, f.err
	}
	return f.Transport.DeleteRecords(ctx, p, below)
}

// The commands in the error of an unfinished trim keep the records that were written since.
func TestUnfinishedTrimAdvice(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]error{
		"short":       nil,
		"failed":      errors.New("the leader is down"),
		"interrupted": context.Canceled,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, dir := t.Context(), filepath.Join(t.TempDir(), "my data")
			e, err := engine.Open(dir, engine.Options{})
			require.NoError(t, err)
			defer e.Close()

			topic, err := e.OpenTopic(ctx, "t", 3, nil)
			require.NoError(t, err)
			appendToAll := func(value string) {
				for id := range 3 {
					_, err := topic.AppendTo(ctx, id, record.Record{Value: []byte(value)})
					require.NoError(t, err)
				}
			}
			appendToAll("old")

			plan := make([]trimResult, 3)
			for id := range plan {
				p := wire.TopicPartition{Topic: "t", Partition: id}
				plan[id], err = planTrim(ctx, e.Transport(), p, quantity.Position{Kind: "latest"})
				require.NoError(t, err)
			}
			o, cmd := parseGlobalFlags(t, "-b", dir)
			err = o.applyTrimPlan(cmd, faultyTrim{e.Transport(), fault}, plan)

			var stderr strings.Builder
			outcome{cmd: cmd, err: err, signaled: errors.Is(err, context.Canceled)}.report(&stderr)
			appendToAll("new")
			require.NoError(t, e.Close())
			runPrintedCommands(t, stderr.String(), t.TempDir())

			stdout, _, _ := run(t, "", "consume", "t", "-b", dir)
			assert.Equal(t, "new\nnew\nnew\n", stdout)
		})
	}
}

func TestTrimAtAnOffsetBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	e, err := engine.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	defer e.Close()
	_, err = e.OpenTopic(t.Context(), "t", 1, nil)
	require.NoError(t, err)

	plan := func(offset int64) error {
		at := quantity.Position{Kind: "offset", Offset: offset}
		_, err := planTrim(t.Context(), e.Transport(), wire.TopicPartition{Topic: "t"}, at)
		return err
	}
	producer := txntest.Start(t, e.Transport(), "billing", 15*time.Minute)
	producer.Append(stream.Partition{Topic: "t"}, record.Record{})
	assert.ErrorContains(t, plan(1), "open transaction")
	assert.ErrorContains(t, plan(2), "beyond the end")

	producer.End(true)
	assert.Eventually(t, func() bool { return plan(1) == nil }, time.Minute, time.Millisecond)
}

func TestDryRunOfTrimReportsARefusal(t *testing.T) {
	t.Parallel()
	a := startBroker(t, "--kafka-external-port", "0")
	for name, target := range map[string]string{
		"logbook":   a.address,
		"kafka":     "kafka://" + a.kafkaExternal,
		"directory": filepath.Join(t.TempDir(), "new"),
	} {
		_, stderr, code := run(t, "", "topic", "create", name, "--set", "cleanup.policy=compact", "-b", target)
		require.Zero(t, code, stderr)

		_, refusal, want := run(t, "", "topic", "trim", name, "--before", "end", "-b", target)
		require.NotZero(t, want, name)

		plan, stderr, code := run(t, "", "topic", "trim", name, "--before", "end", "--dry-run", "-b", target)
		assert.Equal(t, want, code, name)
		assert.Equal(t, refusal, stderr)
		assert.Empty(t, plan)
	}
}
