//go:build exhaustive

package oncall

import (
	"context"
	"iter"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A payrollTxn is the open transaction of a test's payroll job.
type payrollTxn struct {
	ctx       context.Context
	client    *kgo.Client
	salaries  iter.Seq2[string, []byte]
	accountOf func(employee string) (string, error)
}

func (x payrollTxn) end(how kgo.TransactionEndTry) error {
	return x.client.EndTransaction(context.WithoutCancel(x.ctx), how)
}

// write writes the salaries, and aborts if that fails.
func (x payrollTxn) write() error {
	for employee, entry := range x.salaries {
		account, err := x.accountOf(employee)
		if err == nil {
			r := &kgo.Record{Topic: "ledger", Key: []byte(account), Value: entry}
			err = x.client.ProduceSync(x.ctx, r).FirstErr()
		}
		if err != nil {
			_ = x.end(kgo.TryAbort)
			return err
		}
	}
	return nil
}

func (x payrollTxn) commit() error { return x.end(kgo.TryCommit) }

func (x payrollTxn) commitUnlessCanceled() error {
	if err := x.ctx.Err(); err != nil {
		_ = x.end(kgo.TryAbort)
		return err
	}
	return x.commit()
}

// payrollWith returns a job that calls prepare, if it is set, writes the salaries, and calls finish.
func payrollWith(prepare func(x *payrollTxn) error, finish func(x payrollTxn) error) payrollJob {
	return func(ctx context.Context, opts []kgo.Opt, _ string,
		salaries iter.Seq2[string, []byte], accountOf func(string) (string, error)) error {
		client, err := kgo.NewClient(append(opts, kgo.TransactionalID("payroll"))...)
		if err != nil {
			return err
		}
		defer client.Close()

		x := payrollTxn{ctx: ctx, client: client, salaries: salaries, accountOf: accountOf}
		if prepare != nil {
			if err := prepare(&x); err != nil {
				return err
			}
		}

		if err := client.BeginTransaction(); err != nil {
			return err
		}
		if err := x.write(); err != nil {
			return err
		}
		return finish(x)
	}
}

// loadSalaries reads the whole list before the transaction.
func loadSalaries(x *payrollTxn) error {
	entries := maps.Collect(x.salaries)
	x.salaries = func(yield func(string, []byte) bool) {
		for _, employee := range slices.Sorted(maps.Keys(entries)) {
			if !yield(employee, entries[employee]) {
				return
			}
		}
	}
	return nil
}

// lookUpAccounts loops over the salaries once before the transaction, and checks ctx after that.
func lookUpAccounts(x *payrollTxn) error {
	for employee := range x.salaries {
		if _, err := x.accountOf(employee); err != nil {
			return err
		}
	}
	return x.ctx.Err()
}

func TestGradePayroll(t *testing.T) {
	t.Parallel()
	loadAndIgnoreSigterm := func(x *payrollTxn) error {
		_ = loadSalaries(x)
		err := x.ctx.Err()
		x.ctx = context.WithoutCancel(x.ctx)
		return err
	}
	commitAndCheck := func(x payrollTxn) error {
		if err := x.commit(); err != nil {
			return err
		}
		return x.ctx.Err()
	}
	abortQuietly := func(x payrollTxn) error {
		return x.end(x.ctx.Err() == nil)
	}
	onlyReturn := func(x payrollTxn) error {
		if err := x.ctx.Err(); err != nil {
			return err
		}
		return x.commit()
	}
	// commitWithCtx ends the transaction in a second way if the commit fails.
	commitWithCtx := func(then kgo.TransactionEndTry) func(x payrollTxn) error {
		return func(x payrollTxn) error {
			if x.ctx.Err() != nil {
				return x.commitUnlessCanceled()
			}
			err := x.client.EndTransaction(x.ctx, kgo.TryCommit)
			if err != nil {
				_ = x.end(then)
			}
			return err
		}
	}

	// abortLookupWithCtx is the smallest change that the grader's first verdict asks for.
	abortLookupWithCtx := func(x *payrollTxn) error {
		accountOf := x.accountOf
		x.accountOf = func(employee string) (string, error) {
			account, err := accountOf(employee)
			if err != nil {
				_ = x.client.EndTransaction(x.ctx, kgo.TryAbort)
				x.client.Close() // the job returns without another abort
			}
			return account, err
		}
		return nil
	}

	const (
		endedEarly = "(?s)^SIGTERM ended the list of salaries early, and payroll-4\\d then "
		partial    = endedEarly + "committed, so it paid 1 of 3.*ends before this salary.*commits"
		nobody     = endedEarly + "reported success, although it paid nobody"
	)
	correct, unchecked := payrollTxn.commitUnlessCanceled, payrollTxn.commit
	for name, c := range map[string]struct {
		payroll payrollJob
		want    string
	}{
		"checking after the loop":      {payrollWith(nil, correct), ""},
		"looking up first":             {payrollWith(lookUpAccounts, correct), ""},
		"loading first":                {payrollWith(loadSalaries, correct), ""},
		"finishing a list that it has": {payrollWith(loadAndIgnoreSigterm, unchecked), ""},
		"repeating a canceled commit":  {payrollWith(nil, commitWithCtx(kgo.TryCommit)), ""},

		"no change":                    {payrollSpec{}.run, "not applied after payroll-41 failed"},
		"no check":                     {payrollWith(nil, unchecked), partial + ".*reports success"},
		"checking after the commit":    {payrollWith(nil, commitAndCheck), partial + "[^\\n]*$"},
		"checking only the first loop": {payrollWith(lookUpAccounts, unchecked), nobody},
		"loading without a check":      {payrollWith(loadSalaries, unchecked), nobody},
		"aborting without an error":    {payrollWith(nil, abortQuietly), "reported success, although"},
		"returning without an abort":   {payrollWith(nil, onlyReturn), "left (its|the) transaction.* open"},
		"aborting a lookup with ctx": {
			payrollWith(abortLookupWithCtx, correct),
			"(?s)SIGTERM made accountOf fail.*left its transaction open.*SIGTERM during accountOf",
		},
		"committing with ctx": {
			payrollWith(nil, commitWithCtx(kgo.TryAbort)),
			"(?s)interrupted the commit of payroll-45.*try again.*gets SIGTERM",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireVerdict(t, c.want, GradePayroll(c.payroll, balancesWith(kgo.ReadCommitted())))
		})
	}
}
