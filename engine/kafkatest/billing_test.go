package kafkatest_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

func TestBilling(t *testing.T) {
	cluster := kafkatest.Options{InMemory: true, Topics: map[string]int{"orders": 1}}
	kafkatest.Sweep(t, cluster, func(t testing.TB, r *kafkatest.Run) {
		r.Produce("orders", "a", "b")
		charges := map[string]string{} // the payment provider executes each request ID once
		r.Consumer("billing", []string{"orders"}, func(p *kafkatest.Process) error {
			return billing(p.Ctx, p.Opts, func(ctx context.Context, requestID, order string) error {
				return p.Call(ctx, "charge", order, func() { charges[requestID] = order })
			})
		})
		require.Len(t, charges, 2, "each order must be charged once")
	})
}
