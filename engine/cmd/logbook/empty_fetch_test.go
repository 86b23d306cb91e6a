package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/internal/clients/sink"
	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
	"logbook/engine/wire"
	"logbook/engine/workbench"
)

// reluctantLog serves one batch in every period-th fetch, and answers the others with no records.
type reluctantLog struct {
	stream.Transport
	period      int64
	keepOffsets bool // an empty response has the high watermark, as with slow tiered storage but not under a quota
	fetches     atomic.Int64
}

func (l *reluctantLog) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	q.MaxBytes = 1
	f, err := l.Transport.Fetch(ctx, q)
	if l.fetches.Add(1)%l.period != 0 {
		f.Records, f.NextOffset = nil, q.Offset
		if !l.keepOffsets {
			f.HighWatermark = 0
		}
	}
	return f, err
}

// consumeWith returns a reader that runs consume on topic t, with the given flags.
func consumeWith(flags func(*consumeCmd)) func(*testing.T, *stream.Client) (int, error) {
	return func(t *testing.T, log *stream.Client) (int, error) {
		var out strings.Builder
		c := &consumeCmd{o: &globalFlags{}, partition: -1, from: "earliest", format: `%s\n`, encoding: "text", out: sink.New(&out, nil), notes: io.Discard}
		cmd := &cobra.Command{}
		c.filter.register(cmd.Flags())
		flags(c)
		require.NoError(t, c.parseFlags(cmd, []string{"t"}))
		err := c.readPartitions(t.Context(), log.Transport(), []wire.Topic{{Name: "t", Partitions: make([]wire.Partition, 1)}})
		return strings.Count(out.String(), "\n"), err
	}
}

func countRecords[R any](all func(func(R, error) bool)) (n int, err error) {
	for _, err := range all {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

// Every reader of a range waits out empty fetches, and fails if they last.
func TestEmptyFetchIsNotTheEnd(t *testing.T) {
	const records = 5
	open := func(t *testing.T) *stream.Client {
		e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
		require.NoError(t, err)
		t.Cleanup(func() { e.Close() })
		return e.Client
	}
	for name, read := range map[string]func(*testing.T, *stream.Client) (int, error){
		"consume":        consumeWith(func(*consumeCmd) {}),
		"consume --last": consumeWith(func(c *consumeCmd) { c.last = records }),
		"consume --follow --until": consumeWith(func(c *consumeCmd) {
			c.follow, c.until = true, time.Now().Add(-time.Second).Format(time.RFC3339)
		}),
		"workbench.Records": func(t *testing.T, log *stream.Client) (int, error) {
			return countRecords(workbench.Records(t.Context(), log, "t", workbench.Query{}))
		},
		"TopicHandle.Records": func(t *testing.T, log *stream.Client) (int, error) {
			h, err := log.Topic(t.Context(), "t")
			require.NoError(t, err)
			return countRecords(h.Records(t.Context(), 0, 0))
		},
		"copy": func(t *testing.T, log *stream.Client) (int, error) {
			report, err := mirror.Copy(t.Context(), log, open(t), mirror.Options{DefaultSettings: true})
			if err != nil {
				return 0, err
			}
			return int(report.Partitions[0].Records), nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := open(t)
				h, err := log.CreateTopic(t.Context(), "t", 1, nil)
				require.NoError(t, err)
				for i := range records {
					_, err := h.Append(t.Context(), record.Record{Value: fmt.Append(nil, i), Timestamp: time.Now().Add(-time.Hour)})
					require.NoError(t, err)
				}
				for _, keepOffsets := range []bool{false, true} {
					n, err := read(t, stream.New(&reluctantLog{Transport: log.Transport(), period: 10, keepOffsets: keepOffsets}))
					require.NoError(t, err)
					assert.Equal(t, records, n)
					_, err = read(t, stream.New(&reluctantLog{Transport: log.Transport(), period: 1000, keepOffsets: keepOffsets}))
					assert.ErrorContains(t, err, "offsets 0 to 4 were not read")
				}
			})
		})
	}
}
