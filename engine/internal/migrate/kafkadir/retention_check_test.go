package kafkadir

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// kafkaSegment is a segment of a simulated Kafka broker.
type kafkaSegment struct {
	base   int64
	data   []byte
	newest time.Time
}

// retainAsKafka deletes segments by Kafka's rules. A limit of -1 means none.
func retainAsKafka(log []kafkaSegment, now time.Time, ms, bytes int64) []kafkaSegment {
	for len(log) > 0 {
		rest := int64(0)
		for _, s := range log[1:] {
			rest += int64(len(s.data))
		}
		if (ms < 0 || now.Sub(log[0].newest).Milliseconds() <= ms) && (bytes < 0 || rest < bytes) {
			break
		}
		log = log[1:]
	}
	return log
}

// Kafka runs for two hours, with the file's retention or without any. The first must never be
// refused. The second must be, if the file's would have deleted a segment well before the stop.
func TestRetentionCheckAgainstASimulatedKafka(t *testing.T) {
	refusals := 0
	for seed := range uint64(120) {
		random := rand.New(rand.NewPCG(seed, 0))
		limit, overridden := retentionLimits[seed%2], seed%4 < 2
		ms, bytes := (10+random.Int64N(150))*60_000, int64(-1)
		value := &ms
		if limit.setting == "retention.bytes" {
			ms, bytes, value = -1, 200+random.Int64N(20_000), &bytes
		}

		var log []kafkaSegment
		now, overdue := time.Unix(1_000_000_000, 0), false
		minutes := 115 + random.Int64N(10)
		for minute := range minutes {
			now = now.Add(time.Minute)
			if len(log) == 0 || random.IntN(15) == 0 {
				log = append(log, kafkaSegment{base: minute})
			}
			active := &log[len(log)-1]
			batch := []record.Record{{Value: make([]byte, random.IntN(200))}}
			data, err := record.V2.AppendFrames(active.data, batch, record.Encoding{BaseOffset: minute, Timestamp: now})
			require.NoError(t, err)
			active.data, active.newest = data, now

			kept := retainAsKafka(log, now, ms, bytes)
			overdue = overdue || len(kept) < len(log) && minute < minutes-12
			if minute%5 == 0 && !overridden {
				log = kept
			}
		}

		dir := t.TempDir()
		for _, s := range log {
			require.NoError(t, os.WriteFile(filepath.Join(dir, commitlog.SegmentName(s.base)+".log"), s.data, 0o600))
		}
		k := &WriteBack{dir: &Directory{kraft: &kraftMetadata{lastWrite: now}}}
		defaults := topic.Settings{limit.setting: strconv.FormatInt(*value, 10)}
		orders := Topic{Name: "orders", Partitions: []Partition{{Dir: dir}}}

		got, refused := k.deletesKept(orders, limit, defaults, &metadata.Image{})
		require.Equal(t, limit.of(topicconfig.Resolve(topicconfig.Input{Startup: defaults})), got)
		if !overridden {
			require.False(t, refused, "seed %d", seed)
		} else if overdue {
			require.True(t, refused, "seed %d", seed)
			refusals++
		}
	}
	require.Greater(t, refusals, 20)
}
