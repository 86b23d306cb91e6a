package kafkatest_test

import (
	"errors"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

func TestExperimentGivesEachRunItsSeedAndClock(t *testing.T) {
	t.Parallel()
	type result struct {
		draw    int
		virtual bool
	}
	run := func(c *kafkatest.Cluster) result { return result{c.Rand().Int(), inVirtualTime()} }

	virtual, err := kafkatest.Experiment(2, threePartitions, run)
	require.NoError(t, err)
	onSockets, err := kafkatest.Experiment(2, kafkatest.Options{}, run)
	require.NoError(t, err)

	assert.NotEqual(t, virtual[0].draw, virtual[1].draw)
	assert.Equal(t, []result{{onSockets[0].draw, true}, {onSockets[1].draw, true}}, virtual)
	assert.False(t, onSockets[0].virtual)
}

func TestExperimentNamesWhatWentWrong(t *testing.T) {
	t.Parallel()
	type cluster = *kafkatest.Cluster
	type process = *kafkatest.Process
	loaded := func(main func(process) error) func(cluster) {
		return func(c cluster) {
			c.StartInstance(main)
			load := c.StartLoad("billing", "orders", kafkatest.LoadOptions{})
			time.Sleep(time.Second)
			load.Stop()
		}
	}
	idle := func(p process) error {
		<-p.Ctx.Done()
		return nil
	}

	for want, run := range map[string]func(cluster){
		`(?s)waits for a mutex.*experiment_test.go.*InMemory off`: func(cluster) {
			var mu sync.Mutex
			mu.Lock()
			time.AfterFunc(time.Second, mu.Unlock)
			mu.Lock()
		},
		`seed 1: panic: oops`:       func(cluster) { panic("oops") },
		`seed 1: .*did not return`:  func(cluster) { runtime.Goexit() },
		`instance 1 panicked: oops`: loaded(func(process) error { panic("oops") }),
		`instance 1 returned by itself: no database.*call Stop`: func(c cluster) {
			c.StartInstance(func(process) error { return errors.New("no database") })
			time.Sleep(time.Second)
		},
		`(?s)no instance is running.*returned by itself: no database`: loaded(func(process) error {
			return errors.New("no database")
		}),
		`"billing" has not caught up.*partitions \[0 1 2\]`: loaded(idle),
		`no record was handled.*Process.Handled`:            loaded(worker("none", func(process, *kgo.Record) {})),
		`Handled got "x", but.*"orders-1"`: loaded(worker("none", func(p process, _ *kgo.Record) {
			p.Handled("x")
		})),
		`instance 1 handled a record without.*Process.Opts`: loaded(func(p process) error {
			p.Handled("orders-1")
			return nil
		}),
		`instance 1 uses Process.Dial.*InMemory off`: loaded(func(p process) error {
			_, err := p.Dial("tcp", "")
			return err
		}),
		`instance 1 is frozen`: func(c cluster) {
			instance := c.StartInstance(idle)
			instance.Freeze()
			_ = instance.Stop()
		},
		`(?s)not caught up.*instance 1 is frozen; call Thaw`: func(c cluster) {
			c.StartInstance(idle).Freeze()
			loaded(idle)(c)
		},
		`(?s)not caught up.*must not wait, or call Freeze`: loaded(func(p process) error {
			p.Do(func() { <-p.Ctx.Done() })
			return nil
		}),
		`Handled got "", but`: loaded(worker("none", func(p process, r *kgo.Record) { p.Handled(string(r.Key)) })),
		`(?s)instance 1 hangs.*experiment_test.go`: func(c cluster) {
			_ = c.StartInstance(func(process) error { select {} }).Stop()
		},
		`topic "order" does not exist`: func(c cluster) { c.StartLoad("billing", "order", kafkatest.LoadOptions{}) },
		`Rate is -1`:                   func(c cluster) { c.StartLoad("billing", "orders", kafkatest.LoadOptions{Rate: -1}) },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			_, err := kafkatest.Experiment(1, threePartitions, func(c cluster) bool {
				run(c)
				return true
			})
			require.Error(t, err)
			assert.Regexp(t, want, err.Error())
		})
	}
}
