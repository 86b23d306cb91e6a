//go:build exhaustive

package oncall

import (
	"context"
	"iter"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// payrollSpec describes a payroll job. The zero value is the lesson's.
type payrollSpec struct {
	stableID, lookUpFirst, noTransaction, commitEach bool
	onError                                          string // "abort", "commit", "skip" or "hide"
	timeout                                          time.Duration

	// flaw is what the job does after a write or SIGTERM: "no abort", "ignore", "hide SIGTERM",
	// "canceled abort" or "canceled commit".
	flaw string

	// checkBatch, if set, gets the results of writing all salaries at once.
	checkBatch func(kgo.ProduceResults) error
}

func (s payrollSpec) run(ctx context.Context, opts []kgo.Opt, run string, salaries iter.Seq2[string, []byte], accountOf func(string) (string, error)) error {
	if s.stableID {
		run = ""
	}
	if !s.noTransaction {
		opts = append(opts, kgo.TransactionalID("payroll-"+run))
	}
	if s.timeout > 0 {
		opts = append(opts, kgo.TransactionTimeout(s.timeout))
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	for employee := range salaries {
		if !s.lookUpFirst {
			break
		}
		if _, err := accountOf(employee); err != nil {
			return err
		}
	}
	end := func(commit kgo.TransactionEndTry) error {
		if (commit == kgo.TryCommit && s.flaw == "canceled commit") || (commit == kgo.TryAbort && s.flaw == "canceled abort") {
			return client.EndTransaction(ctx, commit)
		}
		return client.EndTransaction(context.WithoutCancel(ctx), commit)
	}
	_ = client.BeginTransaction() // fails without a transactional ID
	var batch []*kgo.Record
	for employee, entry := range salaries {
		account, err := accountOf(employee)
		if err != nil {
			if s.onError == "skip" {
				continue
			}
			if s.onError != "" {
				_ = end(s.onError == "commit")
			}
			if s.onError == "hide" {
				return nil
			}
			return err
		}
		r := &kgo.Record{Topic: "ledger", Key: []byte(account), Value: entry}
		if s.checkBatch != nil {
			batch = append(batch, r)
			continue
		}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil && s.flaw != "ignore" {
			if s.flaw != "no abort" {
				_ = end(kgo.TryAbort)
			}
			if s.flaw == "hide SIGTERM" && ctx.Err() != nil {
				return nil
			}
			return err
		}
		if s.commitEach {
			_ = client.EndTransaction(ctx, kgo.TryCommit)
			_ = client.BeginTransaction()
		}
	}
	if s.checkBatch != nil {
		if err := s.checkBatch(client.ProduceSync(ctx, batch...)); err != nil {
			_ = end(kgo.TryAbort)
			return err
		}
	}
	return end(kgo.TryCommit)
}

func firstResult(results kgo.ProduceResults) error { return results[0].Err }
func lastResult(results kgo.ProduceResults) error  { return results[len(results)-1].Err }

func balancesWith(isolation kgo.IsolationLevel) balancesService {
	return func(ctx context.Context, opts []kgo.Opt, apply func([]byte)) error {
		client, err := kgo.NewClient(append(opts, kgo.ConsumerGroup("balances"), kgo.ConsumeTopics("ledger"), kgo.FetchIsolationLevel(isolation))...)
		if err != nil {
			return err
		}
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { apply(r.Value) })
		}
		return nil
	}
}

func TestGradeStoppedConsumers(t *testing.T) {
	t.Parallel()
	committed, uncommitted := balancesWith(kgo.ReadCommitted()), balancesWith(kgo.ReadUncommitted())
	const (
		afterFailure = "(?s)not applied after payroll-41 failed.*still open"
		afterKill    = "(?s)after payroll-43 was killed.*still open"
		leftOpen     = "(?s)payroll-1 returned and left the transaction.*What happened to may-"
		partial      = "may-ada was paid by a run"
	)
	for name, c := range map[string]struct {
		payroll  payrollSpec
		balances balancesService
		want     string
	}{
		"aborting":            {payrollSpec{stableID: true, onError: "abort"}, committed, ""},
		"looking up first":    {payrollSpec{stableID: true, lookUpFirst: true, onError: "abort"}, committed, ""},
		"and a short timeout": {payrollSpec{stableID: true, onError: "abort", timeout: 5 * time.Second}, committed, ""},
		"one batch":           {payrollSpec{stableID: true, checkBatch: kgo.ProduceResults.FirstErr}, committed, ""},

		"only the first result":       {payrollSpec{stableID: true, checkBatch: firstResult}, committed, "was left out"},
		"only the last result":        {payrollSpec{stableID: true, checkBatch: lastResult}, committed, "was left out"},
		"no change":                   {payrollSpec{}, committed, afterFailure},
		"only a short timeout":        {payrollSpec{timeout: time.Second}, committed, afterFailure},
		"only a stable ID":            {payrollSpec{stableID: true}, committed, afterFailure},
		"only aborting":               {payrollSpec{onError: "abort"}, committed, afterKill},
		"aborting, and a timeout":     {payrollSpec{onError: "abort", timeout: time.Second}, committed, afterKill},
		"only looking up first":       {payrollSpec{lookUpFirst: true}, committed, afterKill},
		"read_uncommitted":            {payrollSpec{}, uncommitted, partial},
		"read_uncommitted with a fix": {payrollSpec{stableID: true, lookUpFirst: true}, uncommitted, "june-ada was paid 2 times"},
		"committing what there is":    {payrollSpec{stableID: true, onError: "commit"}, committed, partial},
		"skipping the employee":       {payrollSpec{stableID: true, onError: "skip"}, committed, partial},
		"hiding the error":            {payrollSpec{stableID: true, onError: "hide"}, committed, "reported success"},
		"a transaction per salary":    {payrollSpec{stableID: true, commitEach: true}, committed, partial},
		"no transaction":              {payrollSpec{noTransaction: true, lookUpFirst: true}, committed, "(?s)june-ada was paid 2 times.*is killed"},
		"no abort after a write":      {payrollSpec{stableID: true, onError: "abort", flaw: "no abort"}, committed, leftOpen},
		"aborting after SIGTERM":      {payrollSpec{stableID: true, onError: "abort", flaw: "canceled abort"}, committed, leftOpen},
		"committing after SIGTERM":    {payrollSpec{stableID: true, onError: "abort", flaw: "canceled commit"}, committed, leftOpen + ".*gets SIGTERM"},
		"ignoring a failed write":     {payrollSpec{stableID: true, onError: "abort", flaw: "ignore"}, committed, "(?s)(was left out|paid nobody).*gives up on it"},
		"hiding a write's SIGTERM": {
			payrollSpec{stableID: true, onError: "abort", flaw: "hide SIGTERM"}, committed,
			"(?s)payroll-1 reported success, although it paid nobody.*got SIGTERM",
		},
		"a consumer that returns": {payrollSpec{}, func(context.Context, []kgo.Opt, func([]byte)) error { return nil }, "not applied.*returned although"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireVerdict(t, c.want, gradeStoppedConsumers(c.payroll.run, c.balances))
		})
	}
}

// This consumer gets records only when a fetch reaches its maximum wait.
func TestGradeStoppedConsumersExpiresFetches(t *testing.T) {
	t.Parallel()
	payroll := payrollSpec{stableID: true, onError: "abort"}
	balances := func(ctx context.Context, opts []kgo.Opt, apply func([]byte)) error {
		opts = append(opts, kgo.FetchMinBytes(1<<20))
		return balancesWith(kgo.ReadCommitted())(ctx, opts, apply)
	}

	requireVerdict(t, "", gradeStoppedConsumers(payroll.run, balances))
}
