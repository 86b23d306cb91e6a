//go:build exhaustive

package lesson

import (
	"context"
	"iter"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/internal/faketb"
)

// withoutFlush confirms each order when it is acknowledged, but does not wait for that.
func withoutFlush(
	_ context.Context, opts []kgo.Opt, orders iter.Seq[[]byte], confirm func([]byte),
) error {
	// ManualFlushing keeps the order from being sent by luck.
	client, err := kgo.NewClient(append(opts, kgo.ManualFlushing())...)
	if err != nil {
		return err
	}
	defer client.Close()

	for order := range orders {
		record := &kgo.Record{Topic: "orders", Value: order}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
			if err == nil {
				confirm(order)
			}
		})
	}
	return nil
}

func TestTheCheckNamesAMissingFlush(t *testing.T) {
	t.Parallel()
	err := faketb.Run("check", func(t testing.TB) { checkConfirmedIsStored(t, withoutFlush) })
	require.ErrorContains(t, err, "returned before it confirmed the order")
}

func TestTheCheckShowsTheErrorOfStorefront(t *testing.T) {
	t.Parallel()
	leaderAck := func(
		ctx context.Context, opts []kgo.Opt, orders iter.Seq[[]byte], confirm func([]byte),
	) error {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()))
		return storefrontAnswer(ctx, opts, orders, confirm)
	}

	err := faketb.Run("check", func(t testing.TB) { checkConfirmedIsStored(t, leaderAck) })
	require.ErrorContains(t, err, "was healthy: idempotency requires acks=all")
}
