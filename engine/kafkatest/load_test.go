package kafkatest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
)

var threePartitions = kafkatest.Options{InMemory: true, Topics: map[string]int{"orders": 3}}

// worker returns a consumer that takes 20 ms for each order, and then passes it to handle. It
// commits only while it blocks rebalances, so it needs no build tag in virtual time.
func worker(flaw string, handle func(*kafkatest.Process, *kgo.Record)) func(*kafkatest.Process) error {
	return workerIn("billing", flaw, handle)
}

func workerIn(group, flaw string, handle func(*kafkatest.Process, *kgo.Record)) func(*kafkatest.Process) error {
	return func(p *kafkatest.Process) error {
		client, err := kgo.NewClient(append([]kgo.Opt{
			kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.Balancers(kgo.RangeBalancer()),
			kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second),
			kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		}, p.Opts...)...)
		if err != nil {
			return err
		}
		defer client.CloseAllowingRebalance()

		for p.Ctx.Err() == nil {
			records := client.PollRecords(p.Ctx, 50).Records()
			if flaw == "commits first" {
				_ = client.CommitRecords(context.Background(), records...)
			}
			for _, r := range records {
				time.Sleep(20 * time.Millisecond)
				handle(p, r)
				if flaw == "repeats" && r.Offset%10 == 0 {
					handle(p, r)
					handle(p, r)
				}
			}
			time.Sleep(100 * time.Millisecond)
			_ = client.CommitRecords(context.Background(), records...)
			client.AllowRebalance()
		}
		return p.Ctx.Err()
	}
}

func reportHandled(p *kafkatest.Process, r *kgo.Record) { p.Handled(string(r.Value)) }

// countPlainly computes a report from the topic, and the times at which a fake saw each value.
func countPlainly(c *kafkatest.Cluster, began time.Time, seen map[string][]time.Time) kafkatest.Report {
	var want kafkatest.Report
	progress := [][]time.Time{{began}, {began}, {began}}
	for _, r := range c.Records("orders") {
		want.Acknowledged++
		times := seen[string(r.Value)]
		if len(times) == 0 {
			want.Lost++
			want.Delays = append(want.Delays, kafkatest.Forever)
			continue
		}
		if len(times) > 1 {
			want.Doubled++
		}
		want.Delays = append(want.Delays, times[0].Sub(r.Timestamp))
		progress[r.Partition] = append(progress[r.Partition], times[0])
	}

	for _, times := range progress {
		var longest time.Duration
		for i := 1; i < len(times); i++ { // these services handle each partition in order
			longest = max(longest, times[i].Sub(times[i-1]))
		}
		want.LongestGaps = append(want.LongestGaps, longest)
	}
	return want
}

func TestReportEqualsAPlainCount(t *testing.T) {
	t.Parallel()
	seeds := 3
	if testmode.Exhaustive {
		seeds = 100
	}

	type outcome struct{ got, want kafkatest.Report }
	for _, flaw := range []string{"none", "commits first", "repeats"} {
		outcomes, err := kafkatest.Experiment(seeds, threePartitions, func(c *kafkatest.Cluster) outcome {
			seen := map[string][]time.Time{}
			handle := func(p *kafkatest.Process, r *kgo.Record) {
				p.Do(func() { seen[string(r.Value)] = append(seen[string(r.Value)], time.Now()) })
				reportHandled(p, r)
			}
			service := worker(flaw, handle)

			// The first kill comes between a record's work and its commit, so that every flaw shows.
			exposed := make(chan struct{})
			first := worker(flaw, func(p *kafkatest.Process, r *kgo.Record) {
				if flaw == "commits first" {
					defer handle(p, r)
				} else {
					handle(p, r)
				}
				select {
				case exposed <- struct{}{}:
					time.Sleep(time.Millisecond)
				default:
				}
			})
			instances := []*kafkatest.Instance{c.StartInstance(first), c.StartInstance(service)}
			time.Sleep(5 * time.Second)

			began, rebalances := time.Now(), 0
			load := c.StartLoad("billing", "orders", kafkatest.LoadOptions{Rate: 30})
			for i := range 1 + c.Rand().N(2) {
				time.Sleep(time.Second + c.Rand().N(time.Second))
				if i == 0 {
					<-exposed
				}
				instances[i].Kill()
				time.Sleep(9 * time.Second)
				c.StartInstance(service)
				time.Sleep(3 * time.Second)
				rebalances += 2
			}
			if c.Rand().N(2) == 0 { // the duplicates of this kill come only after the load has ended
				victim := c.StartInstance(service)
				time.Sleep(3*time.Second + c.Rand().N(time.Second))
				victim.Kill()
				rebalances += 2
			}

			got := load.Stop()
			time.Sleep(15 * time.Second) // whatever Stop did not wait for is now in seen
			want := countPlainly(c, began, seen)
			want.Rebalances = rebalances
			return outcome{got, want}
		})
		require.NoError(t, err)

		var reports []kafkatest.Report
		lost, doubled := 0, 0
		for i, o := range outcomes {
			name := fmt.Sprintf("%s, seed %d", flaw, i+1)
			reports = append(reports, o.got)
			lost, doubled = lost+o.want.Lost, doubled+o.want.Doubled

			require.Len(t, o.got.Delays, len(o.want.Delays), name)
			got, want := slices.Sorted(slices.Values(o.got.Delays)), slices.Sorted(slices.Values(o.want.Delays))
			for i := range got { // the log has whole milliseconds
				require.Less(t, (got[i] - want[i]).Abs(), time.Millisecond, name)
			}
			o.got.Delays, o.want.Delays = nil, nil
			require.Equal(t, o.want, o.got, name)
		}

		sum := kafkatest.Summarize(reports)
		assert.Equal(t, []int{lost, doubled}, []int{sum.Lost, sum.Doubled}, flaw)
		assert.Len(t, sum.Delays, sum.Acknowledged, flaw)
		assert.Len(t, sum.LongestGaps, 3*seeds, flaw)
		assert.Equal(t, flaw == "commits first", lost > 0, flaw)
		assert.Equal(t, flaw != "commits first", doubled > 0, flaw)
	}
}

func TestLoadCountsOnlyItsOwnGroup(t *testing.T) {
	t.Parallel()
	reports, err := kafkatest.Experiment(1, threePartitions, func(c *kafkatest.Cluster) kafkatest.Report {
		c.StartInstance(workerIn("billing", "none", reportHandled))
		c.StartInstance(workerIn("audit", "repeats", reportHandled))
		load := c.StartLoad("billing", "orders", kafkatest.LoadOptions{Rate: 10})
		time.Sleep(5 * time.Second)
		return load.Stop()
	})
	require.NoError(t, err)
	assert.Regexp(t, `^50 acknowledged, 0 lost, 0 doubled;`, reports[0].String())
}

func TestLoadKeepsItsRateAndValuesThroughAFailover(t *testing.T) {
	t.Parallel()
	opt := threePartitions
	opt.Brokers = 3
	reports, err := kafkatest.Experiment(1, opt, func(c *kafkatest.Cluster) kafkatest.Report {
		value := func(id string) string { return "order " + id }
		load := c.StartLoad("billing", "orders", kafkatest.LoadOptions{Rate: 10, Value: value})
		time.Sleep(time.Second)
		c.Crash(c.Leader("orders", 0))
		time.Sleep(3 * time.Second)

		c.StartInstance(worker("none", func(p *kafkatest.Process, r *kgo.Record) {
			p.Handled(string(r.Value[len("order "):]))
		}))
		report := load.Stop()
		assert.Equal(t, report, load.Stop())
		return report
	})
	require.NoError(t, err)
	assert.Regexp(t, `^40 acknowledged, 0 lost, 0 doubled; rebalances 1; longest gap median 4\.`, reports[0].String())
}
