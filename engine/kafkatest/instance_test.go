package kafkatest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// ticker returns a service that ignores SIGTERM, and writes to a topic and a fake for ten seconds.
func ticker(calls *int) func(*kafkatest.Process) error {
	return func(p *kafkatest.Process) error {
		client, err := kgo.NewClient(append(p.Opts, kgo.DefaultProduceTopic("orders"))...)
		if err != nil {
			return err
		}
		defer client.Close()

		for range 10 {
			time.Sleep(time.Second)
			client.Produce(context.Background(), kgo.StringRecord("tick"), nil)
			_ = p.Call(context.Background(), "tick", "", func() { *calls++ })
		}
		return client.Flush(context.Background())
	}
}

func TestInstanceReachesNothingWhileFrozenOrKilled(t *testing.T) {
	t.Parallel()
	for ending, want := range map[string]int{"kill": 2, "freeze and kill": 2, "freeze and thaw": 10, "stop": 10} {
		synctest.Test(t, func(t *testing.T) {
			c := kafkatest.Start(t, threePartitions)
			calls := 0
			instance := c.StartInstance(ticker(&calls))
			synctest.Sleep(2500 * time.Millisecond)

			if ending != "kill" && ending != "stop" {
				instance.Freeze()
				instance.Freeze()
				synctest.Sleep(5 * time.Second)
				require.Equal(t, []int{2, 2}, []int{calls, len(c.Values("orders"))}, ending)
			}
			if want == 2 {
				instance.Kill()
			}
			instance.Thaw()
			require.NoError(t, instance.Stop())

			synctest.Sleep(10 * time.Second)
			assert.Equal(t, []int{want, want}, []int{calls, len(c.Values("orders"))}, ending)
		})
	}
}

func TestZombieWritesAfterItsReplacement(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, threePartitions)
		var writers []string
		start := func(name string) *kafkatest.Instance {
			return c.StartInstance(worker("none", func(p *kafkatest.Process, r *kgo.Record) {
				p.Do(func() {
					if string(r.Value) == "orders-1" {
						writers = append(writers, name)
					}
					reportHandled(p, r)
				})
			}))
		}

		zombie := start("zombie")
		load := c.StartLoad("billing", "orders", kafkatest.LoadOptions{Rate: 1})
		for len(c.Values("orders")) == 0 {
			time.Sleep(5 * time.Millisecond)
		}
		synctest.Sleep(time.Millisecond)
		zombie.Freeze()
		start("replacement")
		time.Sleep(10 * time.Second)
		zombie.Thaw()
		time.Sleep(3 * time.Second)

		report := load.Stop()
		assert.Equal(t, []string{"replacement", "zombie"}, writers)
		assert.Equal(t, []int{0, 1}, []int{report.Lost, report.Doubled})
	})
}

func TestStopReturnsTheErrorOfAFencedZombie(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, threePartitions)
		service := func(p *kafkatest.Process) error {
			client, err := kgo.NewClient(append(p.Opts, kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("a"))...)
			if err != nil {
				return err
			}
			defer client.Close()

			ctx := context.Background()
			err = errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr())
			time.Sleep(2 * time.Second)
			return errors.Join(err, client.EndTransaction(ctx, kgo.TryCommit))
		}

		zombie := c.StartInstance(service)
		time.Sleep(time.Second)
		zombie.Freeze()
		require.NoError(t, c.StartInstance(service).Stop())
		zombie.Thaw()
		assert.ErrorIs(t, zombie.Stop(), kerr.ProducerFenced)
		assert.Equal(t, []string{"x"}, c.Values("orders"))
	})
}
