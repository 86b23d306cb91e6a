//go:build exhaustive

package lesson

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/internal/faketb"
)

// unblocked limits its polls, but lets its client rejoin at any time.
func unblocked(ctx context.Context, opts []kgo.Opt, _ *slog.Logger, render Render) error {
	client, err := kgo.NewClient(append(opts,
		kgo.ConsumerGroup("invoicer"), kgo.ConsumeTopics("jobs"), kgo.DisableAutoCommit(),
	)...)
	if err != nil {
		return err
	}
	defer client.Close()

	for ctx.Err() == nil {
		batch := client.PollRecords(ctx, 10).Records()
		for _, r := range batch {
			if err := render(ctx, r.Value); err != nil {
				return err
			}
		}
		if err := client.CommitRecords(ctx, batch...); err != nil {
			return err
		}
	}
	return nil
}

func TestTheCheckNamesARejoinDuringAJob(t *testing.T) {
	t.Parallel()
	err := faketb.Run("check", func(t testing.TB) { checkRebalanceIsPrompt(t, unblocked) })
	require.ErrorContains(t, err, "rejoined in the middle of a job")
}

func TestTheCheckShowsTheErrorOfInvoicer(t *testing.T) {
	t.Parallel()
	failure := errors.New("the template is missing")
	failing := func(context.Context, []kgo.Opt, *slog.Logger, Render) error { return failure }

	err := faketb.Run("check", func(t testing.TB) { checkRebalanceIsPrompt(t, failing) })
	require.ErrorContains(t, err, failure.Error())
}
