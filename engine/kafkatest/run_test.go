package kafkatest_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

func TestAnotherHangIsNotBlamedOnTheStartingOffset(t *testing.T) {
	t.Parallel()
	out := failingSweep(t, "stuck-partition", "^TestBug$")
	assert.Contains(t, out, "hangs")
	assert.NotContains(t, out, "started at the end")
}

// sweepStuckPartition has a consumer that never commits. It starts at the end of a partition that
// it has finished and of an empty one, and at the start of the one that lags.
func sweepStuckPartition(t testing.TB, opt kafkatest.Options) {
	opt.Topics = map[string]int{"orders": 3}
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		charge := func(context.Context, string, string) error { return nil }
		consume := func(b biller) {
			r.Consumer("billing", []string{"orders"}, func(p *kafkatest.Process) error {
				return b.run(p.Ctx, p.Opts, charge)
			})
		}
		r.Produce("orders", "a", "b")
		consume(biller{})

		r.Produce("orders", "c")
		consume(biller{commit: "never"})
	})
}

// From outside, such a consumer looks like one that has died.
func TestAConsumerMayPauseAfterAFailedCommit(t *testing.T) {
	t.Parallel()
	kafkatest.Sweep(t, oneTopic, func(t testing.TB, r *kafkatest.Run) {
		if r.Fault != "" && r.Fault != kafkatest.PermanentError {
			t.Skip("no other fault fails a commit")
		}
		r.Produce("orders", "a", "b")

		charged := map[string]bool{}
		r.Consumer("billing", []string{"orders"}, func(p *kafkatest.Process) error {
			err := billing(p.Ctx, p.Opts, func(_ context.Context, _, order string) error {
				p.Do(func() { charged[order] = true })
				return nil
			})
			select {
			case <-time.After(time.Hour):
			case <-p.Ctx.Done():
			}
			return err
		})
		require.Len(t, charged, 2)
	})
}
