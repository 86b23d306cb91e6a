package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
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
	for _, value := range []string{"a", "b", "aborted", "c", "aborted", "open"} {
		require.NoError(t, k.BeginTransaction())
		require.NoError(t, k.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
		if value != "open" {
			require.NoError(t, k.EndTransaction(t.Context(), value != "aborted"))
		}
	}
	for _, address := range []string{a.address, "kafka://" + a.kafkaExternal} {
		for _, c := range []struct{ args, want, note string }{
			{"txn --last 2", "b c", "txn/0 has an open transaction"},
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
