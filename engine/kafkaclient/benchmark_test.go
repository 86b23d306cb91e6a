//go:build unix

package kafkaclient_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// BenchmarkAppend writes to the brokers in LOGBOOK_TEST_KAFKA, or else to one in this process,
// which then counts toward the CPU time.
func BenchmarkAppend(b *testing.B) {
	brokers := os.Getenv("LOGBOOK_TEST_KAFKA")
	if brokers == "" {
		brokers = kafkatest.Start(b, kafkatest.Options{}).Bootstrap()
	}
	k, err := kafkaclient.Dial(kafkaclient.Options{Brokers: strings.Split(brokers, ",")})
	require.NoError(b, err)
	defer k.Close()

	for _, partitions := range []int{1, 64} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			name := "appends-" + rand.Text()
			settings := map[string]string{"max.message.bytes": "64000000"}
			h, err := k.Create(b.Context(), stream.Topic{Name: name, Partitions: partitions, Settings: settings})
			require.NoError(b, err)
			defer func() { assert.NoError(b, k.DeleteTopic(b.Context(), name)) }()
			for p := range partitions { // leave the first connections and files out of the time
				_, err := h.AppendTo(b.Context(), p, record.Record{})
				require.NoError(b, err)
			}

			for _, c := range []struct{ records, bytes, callers int }{
				{1, 100, 1}, {1, 100, 64}, {1, 100, 512},
				{3000, 1000, 1}, {3000, 1000, 16},
				{1, 3_000_000, 1}, {1, 3_000_000, 16},
			} {
				b.Run(fmt.Sprintf("append=%dx%d/callers=%d", c.records, c.bytes, c.callers), func(b *testing.B) {
					benchmarkAppend(b, h, halfRandomRecords(c.records, c.bytes), c.callers)
				})
			}
		})
	}
}

// benchmarkAppend spreads b.N appends over the callers, and over the partitions in turn.
func benchmarkAppend(b *testing.B, h *stream.TopicHandle, records []record.Record, callers int) {
	b.SetBytes(int64(len(records) * len(records[0].Value)))
	b.ResetTimer()
	before := cpuNanos(b)

	var started atomic.Int64
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for i := int(started.Add(1)); i <= b.N; i = int(started.Add(1)) {
				if _, err := h.AppendTo(b.Context(), i%h.Partitions(), records...); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	b.ReportMetric(float64(cpuNanos(b)-before)/float64(b.N), "cpu-ns/op")
}

// halfRandomRecords returns records that compress to about half their size.
func halfRandomRecords(count, bytes int) []record.Record {
	data := make([]byte, count*bytes)
	for i := 0; i < len(data); i += 100 {
		rand.Read(data[i : i+50])
	}

	records := make([]record.Record, count)
	for i := range records {
		records[i].Value = data[i*bytes : (i+1)*bytes]
	}
	return records
}

func cpuNanos(b *testing.B) int64 {
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return usage.Utime.Nano() + usage.Stime.Nano()
}
