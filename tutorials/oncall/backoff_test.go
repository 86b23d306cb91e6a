//go:build exhaustive

package oncall

import (
	"context"
	"iter"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/lab"
)

// A backoff doubles its pause, from first up to longest.
type backoff struct {
	first, longest time.Duration
	attempts       int // 0 for no limit
}

// pause waits after a failed attempt, counted from 1, and reports whether to make another.
func (b backoff) pause(ctx context.Context, attempt int) bool {
	if attempt == b.attempts {
		return false
	}
	select {
	case <-time.After(min(b.first<<min(attempt-1, 10), b.longest)):
		return true
	case <-ctx.Done():
		return false
	}
}

func (b backoff) retry(ctx context.Context, call func() error) error {
	for attempt := 1; ; attempt++ {
		err := call()
		if err == nil || !b.pause(ctx, attempt) {
			return err
		}
	}
}

type retryingPayments struct {
	payments
	backoff
}

func (p retryingPayments) Charge(ctx context.Context, requestID, orderID string, cents int) error {
	return p.retry(ctx, func() error { return p.payments.Charge(ctx, requestID, orderID, cents) })
}

func (b backoff) gradeBilling() error {
	billing := billingWith(func(d delivery) { d.charge(d.ID) })
	retrying := func(ctx context.Context, opts []kgo.Opt, p payments) error {
		return billing(ctx, opts, retryingPayments{p, b})
	}
	return GradeBilledTwice(checkoutWith("sync"), retrying)
}

func (b backoff) gradeShipping() error {
	send := func(ctx context.Context, client *kgo.Client, r *kgo.Record, confirm func()) {
		if b.retry(ctx, func() error { return client.ProduceSync(ctx, r).FirstErr() }) == nil {
			confirm()
		}
	}
	shipping := shippingEach(func(ctx context.Context, order []byte, ship shipFunc) error {
		return b.retry(ctx, func() error { return ship(ctx, order) })
	})
	return GradeVanishedOrders(storefrontWith(send, nil), shipping)
}

func (b backoff) gradeInvoicer() error {
	invoicer := func(ctx context.Context, opts []kgo.Opt, log *slog.Logger, render workFunc) error {
		return invoicerSpec{poll: 5}.run(ctx, opts, log, func(ctx context.Context, job []byte) error {
			return b.retry(ctx, func() error { return render(ctx, job) })
		})
	}
	return GradeEndlessRebalance(invoicer)
}

// gradeDispatch also pauses after a refused dead letter.
func (b backoff) gradeDispatch() error {
	return GradeGrowingLag(dispatchWith("after", func(failed booking) error {
		if failed.permanent() && failed.setAside() == nil {
			return nil
		}
		if !b.pause(failed.ctx, failed.attempt) {
			return errExit
		}
		return errRetry
	}))
}

func (b backoff) gradePayroll() error {
	payroll := func(ctx context.Context, opts []kgo.Opt, run string,
		salaries iter.Seq2[string, []byte], accountOf func(string) (string, error)) error {
		retrying := func(employee string) (account string, err error) {
			err = b.retry(ctx, func() error {
				account, err = accountOf(employee)
				return err
			})
			return account, err
		}
		return payrollSpec{stableID: true, onError: "abort"}.run(ctx, opts, run, salaries, retrying)
	}
	return gradeStoppedConsumers(payroll, balancesWith(kgo.ReadCommitted()))
}

func TestBackoffGetsItsVerdictInACell(t *testing.T) {
	t.Parallel()
	cases := subtests{t: t}
	defer cases.Wait()

	doubling := backoff{first: time.Second, longest: 16 * time.Second}
	steady := backoff{first: 5 * time.Second, longest: 5 * time.Second}
	limited := backoff{first: time.Second, longest: time.Minute, attempts: 6}
	// Its longest pause begins just before longOutage ends.
	unlucky := backoff{first: 2800 * time.Millisecond, longest: time.Minute}
	for name, c := range map[string]struct {
		grader func() error
		want   string
	}{
		"billing, unlucky":   {unlucky.gradeBilling, ""},
		"shipping, doubling": {doubling.gradeShipping, ""},
		"shipping, steady":   {steady.gradeShipping, ""},
		"invoicer, limited":  {limited.gradeInvoicer, ""},
		"dispatch, doubling": {doubling.gradeDispatch, ""},
		"dispatch, steady":   {steady.gradeDispatch, ""},
		"payroll, limited":   {limited.gradePayroll, ""},
		"payroll, forever":   {steady.gradePayroll, "payroll-41 hangs"},
	} {
		cases.run(name, func(t *testing.T) {
			verdict := make(chan error, 1)
			lab.Exercise(func(lab.T) { verdict <- c.grader() })
			require.Len(t, verdict, 1, "the cell must wait for the grader")
			requireVerdict(t, c.want, <-verdict)
		})
	}
}
