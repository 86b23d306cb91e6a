package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// outOfRangeCase is a group on a topic of four partitions. It has read five records of the first
// three, and has no committed offset in the last.
type outOfRangeCase struct {
	topic, group string
	overtaken    []int // partitions in which retention deletes unread records
}

// write creates the log, and returns the values that the group must still get.
func (c outOfRangeCase) write(t *testing.T, dir string) (want []string) {
	const records, read = 10, 5
	ctx := t.Context()

	e, err := engine.Open(dir, engine.Options{ManualMaintenance: true})
	require.NoError(t, err)
	defer e.Close()

	topic, err := e.OpenTopic(ctx, c.topic, 4, nil)
	require.NoError(t, err)
	settings := map[string]string{"segment.bytes": "2048", "retention.bytes": "2048"}
	require.NoError(t, e.AlterTopic(ctx, c.topic, stream.TopicChange{Set: settings}))

	offsets := map[stream.Partition]int64{}
	for id := range 4 {
		var key []byte
		if slices.Contains(c.overtaken, id) {
			key = make([]byte, 1200)
		}
		for i := range records {
			r := record.Record{Key: key, Value: fmt.Appendf(nil, "%d-%d", id, i)}
			_, err := topic.AppendTo(ctx, id, r)
			require.NoError(t, err)
		}

		if id < 3 {
			offsets[stream.Partition{Topic: c.topic, ID: id}] = read
		}
	}
	require.NoError(t, e.SetOffsets(ctx, c.group, offsets))
	require.NoError(t, e.Maintain())

	for id := range 4 {
		first, _, err := topic.Offsets(ctx, id)
		require.NoError(t, err)
		require.Equal(t, slices.Contains(c.overtaken, id), first > read, "partition %d", id)

		first = max(first, offsets[stream.Partition{Topic: c.topic, ID: id}])
		for i := first; i < records; i++ {
			want = append(want, fmt.Sprintf("%d-%d", id, i))
		}
	}
	return want
}

// After the command in the error, the group gets each remaining unread record once.
func TestOutOfRangeAdvice(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]outOfRangeCase{
		"one partition":  {topic: "t", group: "g", overtaken: []int{1}},
		"two partitions": {topic: "t", group: "it's $HOME user:42", overtaken: []int{0, 2}},
		"dashes":         {topic: "-t", group: "-g", overtaken: []int{0}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "my data")
			want := c.write(t, dir)
			consume := func(flags ...string) (values []string, stderr string, code int) {
				args := slices.Concat([]string{"consume", "-b", dir}, flags, []string{"--", c.topic})
				stdout, stderr, code := run(t, "", args...)
				return strings.Fields(stdout), stderr, code
			}

			got, stderr, code := consume("--group", c.group)
			require.Equal(t, exitFailed, code, stderr)
			runPrintedCommands(t, stderr, t.TempDir()) // the command must repeat -b

			// A member would wait forever for skipped records, so look first.
			unread, stderr, _ := consume("--from-group", c.group)
			require.ElementsMatch(t, want, slices.Concat(got, unread), stderr)

			rest, stderr, code := consume("--group", c.group, "--count", fmt.Sprint(len(unread)))
			require.Zero(t, code, stderr)
			assert.ElementsMatch(t, want, slices.Concat(got, rest))
		})
	}
}

// A group that is beyond the end of one partition skips nothing there, and repeats nothing elsewhere.
func TestBeyondTheEndAdvice(t *testing.T) {
	t.Parallel()
	a := startBroker(t, "--kafka-external-port", "0")
	flags := " --timeout 1m -b " + a.address
	mustRunCommand(t, "", "topic create t -p 3"+flags)
	for id := range 3 {
		mustRunCommand(t, fmt.Sprintf("%d-0\n%[1]d-1\n", id), fmt.Sprintf("produce t:%d", id)+flags)
	}

	// Only the Kafka protocol accepts a commit beyond the end.
	c, err := kgo.NewClient(kgo.SeedBrokers(a.kafkaExternal))
	require.NoError(t, err)
	defer c.Close()
	var offsets kadm.Offsets
	for id, offset := range []int64{5, 2, 0} {
		offsets.AddOffset("t", int32(id), offset, -1)
	}
	require.NoError(t, kadm.NewClient(c).CommitAllOffsets(t.Context(), "g", offsets))
	mustRunCommand(t, "", "topic trim t:2 --before 1"+flags)

	_, stderr, code := run(t, "", strings.Fields("consume t --group g"+flags)...)
	require.Equal(t, exitFailed, code, stderr)
	mustRunCommand(t, "new\n", "produce t:0"+flags)
	runPrintedCommands(t, stderr, t.TempDir())

	assert.Equal(t, "0-0\n0-1\nnew\n2-1\n", mustRunCommand(t, "", "consume t --from-group g"+flags))
}

// A reset would make a group that the broker has rewound repeat or skip records.
func TestRewoundGroupNeedsNoReset(t *testing.T) {
	t.Parallel()
	log, err := engine.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	defer log.Close()
	h, err := log.CreateTopic(t.Context(), "t", 1, nil)
	require.NoError(t, err)
	_, err = h.Append(t.Context(), record.Record{})
	require.NoError(t, err)
	p := stream.Partition{Topic: "t"}
	require.NoError(t, log.SetOffsets(t.Context(), "g", map[stream.Partition]int64{p: 1}))

	for e, want := range map[stream.OutOfRangeError]bool{
		{Partition: p, Position: 5, After: 1}:           true,
		{Partition: p, Position: 5, After: 0}:           false, // the commit is among the reused offsets
		{Partition: p, Position: 1, First: 2, After: 2}: false,
	} {
		_, got := rewoundCommit(t.Context(), log.Transport(), "g", &e)
		assert.Equal(t, want, got, "%+v", e)
	}
}
