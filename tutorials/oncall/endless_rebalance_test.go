//go:build exhaustive

package oncall

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// invoicerSpec describes a variant of lesson 28's service.
type invoicerSpec struct {
	poll, keep              int // records per poll, and how many of them are rendered; 0 means all
	commitEach, neverCommit bool
	unblocked               bool // without BlockRebalanceOnPoll
	yield                   bool // abandon the batch when a rebalance is waiting
	ignoreErrors            bool // of render
	background              bool // render on other goroutines, and commit at once
	opts                    []kgo.Opt
}

func (s invoicerSpec) run(ctx context.Context, opts []kgo.Opt, _ *slog.Logger, render func(context.Context, []byte) error) error {
	var waiting atomic.Bool
	own := []kgo.Opt{kgo.ConsumerGroup("invoicer"), kgo.ConsumeTopics("jobs"), kgo.DisableAutoCommit()}
	if !s.unblocked {
		own = append(own, kgo.BlockRebalanceOnPoll(), kgo.OnPartitionsCallbackBlocked(func(context.Context, *kgo.Client) { waiting.Store(true) }))
	}
	client, err := kgo.NewClient(slices.Concat(own, s.opts, opts)...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		batch := client.PollRecords(ctx, s.poll).Records()
		for n, r := range batch {
			if s.yield && waiting.Swap(false) {
				rewind := map[int32]kgo.EpochOffset{}
				for _, r := range slices.Backward(batch[n:]) {
					rewind[r.Partition] = kgo.EpochOffset{Epoch: -1, Offset: r.Offset}
				}
				client.SetOffsets(map[string]map[int32]kgo.EpochOffset{"jobs": rewind})
				batch = batch[:n]
				break
			}
			if s.keep > 0 && n >= s.keep {
				break
			}
			if s.background {
				go func() { _ = render(ctx, r.Value) }()
				continue
			}
			if err := render(ctx, r.Value); err != nil && !s.ignoreErrors {
				return err
			}
			if s.commitEach {
				_ = client.CommitRecords(ctx, r)
			}
		}
		if !s.neverCommit {
			_ = client.CommitRecords(ctx, batch...)
		}
		client.AllowRebalance()
	}
	return nil
}

func TestGradeEndlessRebalance(t *testing.T) {
	t.Parallel()
	cases := subtests{t: t}
	defer cases.Wait()
	const removed = "removed invoicer-1 from the group at 09:01:00"
	for _, c := range []struct {
		name string
		spec invoicerSpec
		want string
	}{
		{"one record per poll", invoicerSpec{poll: 1}, ""},
		{"ten records per poll", invoicerSpec{poll: 10}, ""},
		{"twenty, with a timeout to match", invoicerSpec{poll: 20, opts: []kgo.Opt{kgo.RebalanceTimeout(3 * time.Minute)}}, ""},
		{"an eager assignor", invoicerSpec{poll: 5, opts: []kgo.Opt{kgo.Balancers(kgo.RangeBalancer())}}, ""},
		{"small polls that do not block", invoicerSpec{poll: 5, unblocked: true}, ""},
		{"yielding to a rebalance", invoicerSpec{yield: true}, ""},

		{"unchanged", invoicerSpec{}, "(?s)" + removed + ".*invoicer-2 has rendered it"},
		{"twenty records per poll", invoicerSpec{poll: 20}, removed},
		{"a longer rebalance timeout", invoicerSpec{opts: []kgo.Opt{kgo.RebalanceTimeout(time.Hour)}}, "rebalance has lasted more than 2m"},
		{"a longer session timeout", invoicerSpec{opts: []kgo.Opt{kgo.SessionTimeout(10 * time.Minute), kgo.HeartbeatInterval(time.Second)}}, removed},
		{"committing each record", invoicerSpec{commitEach: true}, removed},
		{"only not blocking", invoicerSpec{unblocked: true}, "more than 12 jobs were rendered twice"},
		{"dropping the rest of the batch", invoicerSpec{keep: 5}, "j-06 (was never|has not been) rendered"},
		{"the newer group protocol", invoicerSpec{opts: []kgo.Opt{kgo.ServerSideBalancer()}}, removed},
		{"rendering in the background", invoicerSpec{background: true}, "has not been rendered, but the group has committed past it"},
		{"ignoring a failure", invoicerSpec{poll: 5, ignoreErrors: true}, "(?s)j-01 was never rendered.*error from render"},
		{"never committing", invoicerSpec{poll: 5, neverCommit: true}, "still has a lag of 30|rendered twice"},
	} {
		cases.run(c.name, func(t *testing.T) {
			requireVerdict(t, c.want, GradeEndlessRebalance(c.spec.run))
		})
	}
	cases.run("nothing", func(t *testing.T) {
		requireVerdict(t, "invoicer-1 rendered nothing; invoicer-1 returned although",
			GradeEndlessRebalance(func(context.Context, []kgo.Opt, *slog.Logger, func(context.Context, []byte) error) error { return nil }))
	})
}
