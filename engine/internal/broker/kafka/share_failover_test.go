package kafka_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// A share group processes every record while partition leaders and its coordinator crash one after another.
func TestShareGroupThroughCrashes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Partitions: 4, InMemory: true})
		p := client(t, c, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		_, err := kadm.NewClient(p).CreateTopics(t.Context(), 4, 3, nil, "jobs")
		require.NoError(t, err)
		const records = 3000
		ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
		defer cancel()
		var mu sync.Mutex
		done := map[string]int{}
		count := func() int {
			mu.Lock()
			defer mu.Unlock()
			return len(done)
		}
		polling, stopPolling := context.WithCancel(ctx)
		defer stopPolling()
		var members sync.WaitGroup
		for range 3 {
			k := client(t, c, kgo.ShareGroup("s"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(50))
			members.Go(func() {
				for count() < records && polling.Err() == nil {
					f := k.PollFetches(polling)
					got := f.Records()
					for _, r := range got {
						r.Ack(kgo.AckAccept)
					}
					_ = k.FlushAcks(polling) // ignore the error, because the broker redelivers unacknowledged records
					mu.Lock()
					for _, r := range got {
						done[string(r.Value)]++
					}
					mu.Unlock()
				}
				stopPolling() // stop the other members
			})
		}
		// The group starts at the log end, so wait for its start offsets before producing.
		admin := kadm.NewClient(p)
		started := func() bool {
			offsets, err := admin.FetchOffsets(ctx, "s")
			return err == nil && len(offsets["jobs"]) == 4
		}
		require.Eventually(t, started, 30*time.Second, 20*time.Millisecond)
		for i := range records {
			p.Produce(ctx, &kgo.Record{Topic: "jobs", Value: fmt.Append(nil, i)}, func(_ *kgo.Record, err error) { assert.NoError(t, err) })
			if i%1000 == 500 {
				require.NoError(t, p.Flush(ctx))
				id := i/1000 + 1
				c.Crash(id)
				c.Restart(id)
			}
		}
		require.NoError(t, p.Flush(ctx))
		members.Wait()
		assert.Equal(t, records, count(), "some records were never processed")
		twice := 0
		for _, n := range done {
			twice += n - 1
		}
		t.Logf("%d of %d records were delivered again", twice, records)
	})
}
