package mirror_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// A resumed Copy neither skips nor repeats records, even if they are all identical. But if the source's oldest records
// were deleted before the first copy, Copy cannot tell where it left off and must fail.
func TestIdenticalRecords(t *testing.T) {
	t.Parallel()
	for _, start := range []int64{0, 3} {
		src, dst := directory(t), directory(t)
		h, err := src.CreateTopic(t.Context(), "beats", 1, nil)
		require.NoError(t, err)
		beats := func(n int) {
			for range n {
				_, err := h.Append(t.Context(), record.Record{Timestamp: time.UnixMilli(1), Value: []byte("beat")})
				require.NoError(t, err)
			}
		}
		beats(10)
		_, err = src.DeleteRecords(t.Context(), "beats", 0, start)
		require.NoError(t, err)
		_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
		require.NoError(t, err)
		beats(2)
		report, err := mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
		if start > 0 {
			require.ErrorContains(t, err, "the resume point is ambiguous")
			continue
		}
		require.NoError(t, err)
		assert.Equal(t, []mirror.Partition{{Topic: "beats", Records: 12, Before: 10}}, report.Partitions)
	}
}

// Copy resumes at the right offset after a long run of identical records, by counting from the point where two
// different runs meet.
func TestRunsOfTheSameRecord(t *testing.T) {
	t.Parallel()
	src, dst := directory(t), directory(t)
	h, err := src.CreateTopic(t.Context(), "beats", 1, nil)
	require.NoError(t, err)
	beats := func(at int64) {
		for range 300 {
			_, err := h.Append(t.Context(), record.Record{Timestamp: time.UnixMilli(at), Value: []byte("beat")})
			require.NoError(t, err)
		}
	}
	beats(1)
	beats(2)
	_, err = src.DeleteRecords(t.Context(), "beats", 0, 50)
	require.NoError(t, err)
	for at := range int64(3) {
		_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
		require.NoError(t, err)
		assert.Equal(t, digests(t, src), digests(t, dst))
		beats(2 + at)
	}
}

func TestRetentionDuringCopy(t *testing.T) {
	for _, name := range []string{"directory", "kafka"} {
		t.Run(name, func(t *testing.T) {
			src, dst := directory(t), directory(t)
			if name == "kafka" {
				src = open(t, "kafka://"+kafkatest.Start(t, kafkatest.Options{Brokers: 1}).Bootstrap())
			}
			h, err := src.CreateTopic(t.Context(), "flights", 1, nil)
			require.NoError(t, err)
			for i := range 60 {
				_, err := h.Append(t.Context(), record.Record{Timestamp: time.UnixMilli(int64(i)), Value: bytes.Repeat([]byte{byte(i)}, 100_000)})
				require.NoError(t, err)
			}
			require.NoError(t, src.SetOffsets(t.Context(), "dashboards", map[stream.Partition]int64{{Topic: "flights"}: 55}))
			var gone atomic.Bool
			report, err := mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{Copied: func(string, int) {
				if !gone.Swap(true) {
					_, err := src.DeleteRecords(t.Context(), "flights", 0, 50)
					assert.NoError(t, err)
				}
			}})
			require.NoError(t, err)
			n := report.Partitions[0].Records
			assert.GreaterOrEqual(t, n, int64(20)) // the records fetched before the deletion, plus those that survived it
			assert.Equal(t, n-5, report.Offsets[0].To)
			report, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
			require.NoError(t, err)
			assert.Equal(t, n, report.Partitions[0].Records)
		})
	}
}

// A new record is copied even if it is identical to the last one copied.
func TestDuplicateOfLastCopiedRecord(t *testing.T) {
	t.Parallel()
	src, dst := directory(t), directory(t)
	h, err := src.CreateTopic(t.Context(), "orders", 1, nil)
	require.NoError(t, err)
	write := func(values ...int64) {
		for _, v := range values {
			_, err := h.Append(t.Context(), record.Record{Timestamp: time.UnixMilli(v), Value: []byte("order")})
			require.NoError(t, err)
		}
	}
	write(0, 1, 2, 3, 4, 5, 6)
	_, err = src.DeleteRecords(t.Context(), "orders", 0, 2)
	require.NoError(t, err)
	for _, next := range []int64{6, 7, 7, 7, 8} {
		_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
		require.NoError(t, err)
		assert.Equal(t, digests(t, src), digests(t, dst))
		write(next)
	}
}

func TestAddedPartitionsAndTopics(t *testing.T) {
	t.Parallel()
	brokers, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { brokers.Close() })
	source, err := client.Dial(client.Options{Brokers: brokers.Addresses()})
	require.NoError(t, err)
	t.Cleanup(func() { source.Close() })
	control, err := client.New(client.Options{Brokers: brokers.Addresses()})
	require.NoError(t, err)
	t.Cleanup(func() { control.Close() })
	write := func(topic string, partition int) {
		h, err := source.Topic(t.Context(), topic)
		require.NoError(t, err)
		_, err = h.AppendTo(t.Context(), partition, record.Record{Value: fmt.Append(nil, topic, partition)})
		require.NoError(t, err)
	}
	other, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { other.Close() })
	_, err = source.CreateTopic(t.Context(), "flights", 1, nil)
	require.NoError(t, err)
	write("flights", 0)
	targets := []*opener.Log{
		directory(t), open(t, "logbook://"+other.Addresses()[0]),
		open(t, "kafka://"+kafkatest.Start(t, kafkatest.Options{Brokers: 1}).Bootstrap()),
	}
	same := func() {
		want, err := mirror.Digests(t.Context(), source.Client)
		require.NoError(t, err)
		for _, to := range targets {
			assert.Equal(t, want, digests(t, to), "%s", to.Kind())
		}
	}
	for partitions := 1; partitions < 4; partitions++ {
		if partitions > 1 {
			require.NoError(t, control.AlterTopic(t.Context(), wire.AlterTopic{Name: "flights", Partitions: partitions}))
			write("flights", partitions-1)
		}
		for _, to := range targets {
			_, err := mirror.Copy(t.Context(), source.Client, to.Client, mirror.Options{})
			require.NoError(t, err)
		}
		same()
	}
	var once sync.Once
	write("flights", 0)
	report, err := mirror.Copy(t.Context(), source.Client, targets[0].Client, mirror.Options{Follow: 300 * time.Millisecond, Copied: func(string, int) {
		// Add a partition and a topic to the source while the copy is running.
		once.Do(func() {
			assert.NoError(t, control.AlterTopic(t.Context(), wire.AlterTopic{Name: "flights", Partitions: 4}))
			write("flights", 3)
			_, err := source.CreateTopic(t.Context(), "arrivals", 1, nil)
			assert.NoError(t, err)
			write("arrivals", 0)
			assert.NoError(t, source.SetOffsets(t.Context(), "boards", map[stream.Partition]int64{{Topic: "arrivals"}: 1}))
		})
	}})
	require.NoError(t, err)
	assert.Len(t, report.Partitions, 5)
	assert.Equal(t, []mirror.Offset{{Group: "boards", Partition: stream.Partition{Topic: "arrivals"}, From: 1, To: 1}}, report.Offsets)
	targets = targets[:1]
	same()
}

// Verify tolerates records that retention or compaction has since removed.
func TestVerifyAfterDeletion(t *testing.T) {
	for _, policy := range []string{"delete", "compact,delete"} {
		src, dst := directory(t), directory(t)
		h, err := src.Create(t.Context(), stream.Topic{Name: "flights", Partitions: 1, Settings: topic.Settings{"cleanup.policy": policy}})
		require.NoError(t, err)
		for i := range 20 {
			_, err := h.Append(t.Context(), record.Record{Key: fmt.Append(nil, i%5), Value: fmt.Append(nil, i)})
			require.NoError(t, err)
		}
		_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
		require.NoError(t, err)
		for _, log := range []*opener.Log{src, dst} {
			require.NoError(t, mirror.Verify(t.Context(), src.Client, dst.Client), policy)
			_, err = log.DeleteRecords(t.Context(), "flights", 0, 8)
			require.NoError(t, err)
			require.NoError(t, mirror.Verify(t.Context(), src.Client, dst.Client), policy)
		}
		h, err = dst.Topic(t.Context(), "flights")
		require.NoError(t, err)
		_, err = h.Append(t.Context(), record.Record{Key: []byte("0"), Value: []byte("other")})
		require.NoError(t, err)
		require.ErrorContains(t, mirror.Verify(t.Context(), src.Client, dst.Client), "flights/0 is not verified", policy)
	}
}

// Copying a LogAppendTime topic preserves the original record timestamps, and the target topic still ends up with
// message.timestamp.type=LogAppendTime.
func TestTimestampsArePreserved(t *testing.T) {
	t.Parallel()
	src := directory(t)
	settings := topic.Settings{"message.timestamp.type": "LogAppendTime"}
	h, err := src.Create(t.Context(), stream.Topic{Name: "flights", Partitions: 1, Settings: settings})
	require.NoError(t, err)
	brokers, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { brokers.Close() })
	for _, to := range []*opener.Log{
		directory(t), open(t, "logbook://"+brokers.Addresses()[0]),
		open(t, "kafka://"+kafkatest.Start(t, kafkatest.Options{Brokers: 1}).Bootstrap()),
	} {
		for range 2 {
			_, err := h.Append(t.Context(), record.Record{Value: []byte("now")})
			require.NoError(t, err)
			_, err = mirror.Copy(t.Context(), src.Client, to.Client, mirror.Options{})
			require.NoError(t, err)
			assert.Equal(t, digests(t, src), digests(t, to), "%s", to.Kind())
			made, err := to.Topic(t.Context(), "flights")
			require.NoError(t, err)
			assert.Equal(t, settings, made.Settings(), "%s", to.Kind())
		}
	}
}

// listGroupsDenied is a transport whose user may not list groups.
type listGroupsDenied struct{ stream.Transport }

func (listGroupsDenied) Groups(context.Context) ([]string, error) {
	return nil, &failure.Error{Code: failure.Unauthorized, Message: "ann may not describe the cluster"}
}

// Without permission to list groups, Copy still copies the topics and reports that offsets were skipped.
func TestCopyWithoutGroupPermission(t *testing.T) {
	src, dst := directory(t), directory(t)
	fillTopic(t, src, 30)
	report, err := mirror.Copy(t.Context(), stream.New(listGroupsDenied{src.Transport()}), dst.Client, mirror.Options{Follow: time.Millisecond})
	require.EqualError(t, err, "mirror: cannot list groups, so committed offsets are not copied: ann may not describe the cluster")
	assert.Len(t, report.Partitions, 3)
	assert.Equal(t, digests(t, src), digests(t, dst))
}
