package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine"
	"logbook/engine/internal/clients/sink"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
	"logbook/engine/wire"
	"logbook/engine/workbench"
)

func TestConsumeRanges(t *testing.T) {
	t.Parallel()
	a := startBroker(t, "--kafka-external-port", "0")
	a.must("", "topic", "create", "times", "-p", "2")
	var input strings.Builder
	for _, minute := range []int64{1, 11, 25, 12, 2, 13, 30} {
		fmt.Fprintf(&input, `{"value":%d,"ts":%d}`, minute, 1704067200000+minute*60000)
	}
	a.must(input.String(), "produce", "times/0", "--format", "json")
	a.must("", "topic", "create", "txn")
	k, err := kgo.NewClient(kgo.SeedBrokers(a.kafkaExternal), kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("txn"))
	require.NoError(t, err)
	defer k.Close()
	for _, value := range []string{"a", "b", "aborted", "c", "aborted"} {
		require.NoError(t, k.BeginTransaction())
		require.NoError(t, k.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
		require.NoError(t, k.EndTransaction(t.Context(), value != "aborted"))
	}
	for _, address := range []string{a.address, "kafka://" + a.kafkaExternal} {
		for _, c := range []struct{ args, want, note string }{
			{"txn --last 2", "b c", ""},
			{"txn --last 0", "a b c", ""},
			{"txn --from latest", "", "no records at or after latest"},
			{"txn --last 99", "a b c", ""},
			{"txn --until -1", "a b", ""},
			{"times --from 5", "13 30", "beyond the end of times/1"},
			{"times --from 2024-01-01T00:10:00Z --until 2024-01-01T00:20:00Z", "11 12 13", ""},
			{"times --follow --until 2024-01-01T00:10:00Z", "1 2", ""},
		} {
			out, stderr, code := run(t, "", append([]string{"consume", "-b", address}, strings.Fields(c.args)...)...)
			assert.Zero(t, code, stderr)
			assert.Equal(t, strings.Fields(c.want), strings.Fields(out), "%s: %s", address, c.args)
			assert.Contains(t, stderr, c.note)
		}
	}
}

// startConsume runs consume until the test ends, and returns its output.
func startConsume(t *testing.T, args ...string) *bufio.Reader {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	cmd := exec.CommandContext(ctx, logbookBinary, append([]string{"consume"}, args...)...)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { cancel(); _ = cmd.Wait() })
	return bufio.NewReader(out)
}

func TestConsumeStopsAtTheEndItStartedWith(t *testing.T) {
	t.Parallel()
	a, lines := startBroker(t), strings.Repeat(strings.Repeat("x", 9999)+"\n", 300)
	a.must("", "topic", "create", "t")
	a.must(lines, "produce", "t")
	out := startConsume(t, "t", "-b", a.address)
	_, err := out.Peek(1) // wait until the consume command has started printing
	require.NoError(t, err)
	a.must("later\n", "produce", "t")
	n, err := io.Copy(io.Discard, out)
	require.NoError(t, err)
	assert.EqualValues(t, len(lines), n)
}

func TestFollowNoticesNewPartitionsAndRecreatedTopics(t *testing.T) {
	t.Parallel()
	a := startBroker(t, "--kafka-external-port", "0")
	a.must("", "topic", "create", "t")
	followers := []*bufio.Reader{startConsume(t, "t", "-f", "-b", a.address), startConsume(t, "t", "-f", "-b", "kafka://"+a.kafkaExternal)}
	expect := func(partition, line string) {
		a.must(line, "produce", partition)
		for i, out := range followers {
			got, _ := out.ReadString('\n')
			require.Equal(t, line, got, "follower %d", i)
		}
	}
	expect("t/0", "first\n")
	a.must("", "topic", "alter", "t", "-p", "2")
	expect("t/1", "added\n")
	a.must("", "topic", "delete", "t")
	a.must("", "topic", "create", "t")
	expect("t/0", "recreated\n")
}

// --last counts records, not offsets, so it reaches back across the gaps that compaction leaves.
func TestConsumeLastOnCompactedTopic(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--kafka-external-port", "0", "--maintain-every", "100ms")
	b.must("", "topic", "create", "t", "--set", "cleanup.policy=compact", "--set", "segment.bytes=1024", "--set", "min.cleanable.dirty.ratio=0")
	b.must("a:1\nb:1\n"+strings.Repeat("c:overwritten\n", 500), "produce", "t", "-K", ":")
	// Write a large record to roll the active segment, so that the earlier records can be compacted.
	b.must("d:"+strings.Repeat("x", 2000), "produce", "t", "-K", ":")
	consume := func(args ...string) string {
		out, stderr, _ := run(t, "", append([]string{"consume", "t", "--format", "%k@%o "}, args...)...)
		return strings.TrimSpace(out + stderr)
	}
	const all = "a@0 b@1 c@501 d@502"
	require.Eventually(t, func() bool { return consume("-b", b.address) == all }, time.Minute, 50*time.Millisecond)
	for _, address := range []string{b.address, "kafka://" + b.kafkaExternal} {
		for last, want := range map[string]string{"1": "d@502", "3": "b@1 c@501 d@502", "5": all} {
			assert.Equal(t, want, consume("-b", address, "--last", last), "%s --last %s", address, last)
		}
	}
}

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

func TestConsumeBehindAnOpenTransaction(t *testing.T) {
	for name, c := range map[string]struct {
		flags        func(*consumeCmd)
		before, want int // the records that are printed if the transaction stays open, and if it commits
	}{
		"all":          {func(*consumeCmd) {}, 2, 6},
		"last":         {func(c *consumeCmd) { c.last = 2 }, 0, 2},
		"until latest": {func(c *consumeCmd) { c.follow, c.until = true, "latest" }, 2, 6},
		"until a time": {func(c *consumeCmd) {
			c.follow, c.until = true, time.Now().Add(time.Second).Format(time.RFC3339)
		}, 2, 6},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
				require.NoError(t, err)
				defer e.Close()
				h, err := e.CreateTopic(t.Context(), "t", 1, nil)
				require.NoError(t, err)
				open := txntest.Start(t, e.Transport(), "refunds", 10*time.Minute)
				_, err = h.AppendTo(t.Context(), 0, make([]record.Record, 2)...)
				require.NoError(t, err)
				open.Append(stream.Partition{Topic: "t"}, record.Record{})
				_, err = h.AppendTo(t.Context(), 0, make([]record.Record, 3)...)
				require.NoError(t, err)

				n, err := consumeWith(c.flags)(t, e.Client)
				require.ErrorContains(t, explainBlocked(err),
					`the output is incomplete: t/0 has an open transaction (transactional ID "refunds"`)
				assert.Equal(t, c.before, n)

				time.AfterFunc(9*time.Second, func() { open.End(true) })
				n, err = consumeWith(c.flags)(t, e.Client)
				require.NoError(t, err)
				assert.Equal(t, c.want, n)
			})
		})
	}
}
