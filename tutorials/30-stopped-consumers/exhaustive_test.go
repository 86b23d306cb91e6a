//go:build exhaustive

package lesson

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/lab"
	"logbook/internal/faketb"
	"logbook/tutorials/oncall"
)

func startLedger(t *testing.T) (*kafkatest.Cluster, []kgo.Opt) {
	c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"ledger": 1}})
	return c, []kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(c.Dial)}
}

func TestTheSolutionPaysNobodyIfSigtermEndsTheSalaries(t *testing.T) {
	accountOf := func(employee string) (string, error) { return employee, nil }
	for yielded := range 3 {
		synctest.Test(t, func(t *testing.T) {
			c, opts := startLedger(t)
			ctx, sigterm := context.WithCancel(t.Context())
			salaries := func(yield func(string, []byte) bool) {
				for i := range yielded {
					require.True(t, yield(fmt.Sprint(i), []byte("1")))
				}
				sigterm()
			}

			err := payrollAnswer(ctx, opts, "1", salaries, accountOf)
			require.ErrorIs(t, err, context.Canceled)
			require.Empty(t, c.Values("ledger"))
		})
	}
}

func TestTheCheckRejectsACommitAfterSigterm(t *testing.T) {
	job := func(
		ctx context.Context, opts []kgo.Opt, run string,
		salaries iter.Seq2[string, []byte], accountOf func(string) (string, error),
	) error {
		return payrollAnswer(context.WithoutCancel(ctx), opts, run, salaries, accountOf)
	}

	err := faketb.Run("check", func(t testing.TB) { checkInterruptedRun(t, job) })
	require.ErrorContains(t, err, "SIGTERM ends its salaries early")
}

func TestTheSweepRejectsSuccessWithoutACommit(t *testing.T) {
	job := func(
		ctx context.Context, opts []kgo.Opt, run string,
		salaries iter.Seq2[string, []byte], accountOf func(string) (string, error),
	) error {
		err := payrollAnswer(ctx, opts, run, salaries, accountOf)
		if ctx.Err() != nil {
			return nil
		}
		return err
	}

	err := faketb.Run("check", func(t testing.TB) { checkAllOrNothing(t, job) })
	require.ErrorContains(t, err, "report success only if it paid everyone")
}

// finishingWith returns a job that writes the salaries, calls finish, and aborts what is left open.
func finishingWith(finish func(ctx context.Context, client *kgo.Client) error) Job {
	return func(
		ctx context.Context, opts []kgo.Opt, _ string,
		salaries iter.Seq2[string, []byte], _ func(string) (string, error),
	) error {
		client := lab.Must(kgo.NewClient(append(opts, kgo.TransactionalID("payroll"))...))
		defer client.Close()
		lab.Check(client.BeginTransaction())
		defer func() { _ = client.EndTransaction(context.WithoutCancel(ctx), kgo.TryAbort) }()

		for _, entry := range salaries {
			lab.Check(client.ProduceSync(ctx, &kgo.Record{Topic: "ledger", Value: entry}).FirstErr())
		}
		return finish(ctx, client)
	}
}

func TestTheCheckRejectsAWrongCommit(t *testing.T) {
	for want, finish := range map[string]func(ctx context.Context, client *kgo.Client) error{
		"must pay nobody": func(ctx context.Context, client *kgo.Client) error {
			err := client.EndTransaction(context.WithoutCancel(ctx), kgo.TryCommit)
			return errors.Join(err, ctx.Err())
		},
		"a context that SIGTERM does not cancel": func(ctx context.Context, client *kgo.Client) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return client.EndTransaction(ctx, kgo.TryCommit)
		},
	} {
		err := faketb.Run("check", func(t testing.TB) { checkInterruptedRun(t, finishingWith(finish)) })
		require.ErrorContains(t, err, want)
	}
}

func TestBalancesReturnsAtALostSession(t *testing.T) {
	c, opts := startLedger(t)
	c.Produce("ledger", "1")

	err := balances(t.Context(), opts, func([]byte) { c.Evict("balances") })
	require.ErrorAs(t, err, new(*kgo.ErrGroupSession))
}

func TestBalancesCommitsIfApplyReturnsAtSigterm(t *testing.T) {
	c, opts := startLedger(t)
	c.Produce("ledger", "1")
	ctx, sigterm := context.WithCancel(t.Context())

	require.NoError(t, balances(ctx, opts, func([]byte) { sigterm() }))
	c.WaitForGroup("balances", "ledger")
}

func TestBeginTransactionEndsTheOutage(t *testing.T) {
	in := oncall.StoppedConsumers(payroll, balances)
	defer in.Close()

	client := lab.Must(kgo.NewClient(
		kgo.SeedBrokers(in.Cluster.Addrs()...),
		kgo.Dialer(in.Cluster.Dial),
		kgo.TransactionalID("payroll-41"),
	))
	require.NoError(t, client.BeginTransaction())
	client.Close()

	stable := lab.Must(in.Admin.ListCommittedOffsets(t.Context(), "ledger"))
	for partition := range int32(2) {
		require.EqualValues(t, 11, stable["ledger"][partition].Offset, "after the abort marker")
	}
}

func TestThePictureShowsTheIncidentsLog(t *testing.T) {
	picture := string(lab.Must(os.ReadFile("../../notebooks/images/open-transaction.svg")))
	in := oncall.StoppedConsumers(payroll, balances)
	defer in.Close()

	start := map[string]map[int32]kgo.Offset{"ledger": {0: kgo.NewOffset().At(0)}}
	client := lab.Must(kgo.NewClient(
		kgo.SeedBrokers(in.Cluster.Addrs()...),
		kgo.Dialer(in.Cluster.Dial),
		kgo.ConsumePartitions(start),
		kgo.KeepControlRecords(),
	))
	defer client.Close()

	for range 10 {
		fetches := client.PollRecords(t.Context(), 1)
		require.NoError(t, fetches.Err())

		r := fetches.Records()[0]
		entry := Entry{ID: "commit marker"}
		if !r.Attrs.IsControl() {
			require.NoError(t, json.Unmarshal(r.Value, &entry))
		}
		require.Regexp(t, fmt.Sprintf(">%d<.*>%s<", r.Offset, entry.ID), picture)
	}
}

func TestTheSweepRejectsACanceledAbortAfterALookup(t *testing.T) {
	job := func(
		ctx context.Context, opts []kgo.Opt, _ string,
		salaries iter.Seq2[string, []byte], accountOf func(string) (string, error),
	) error {
		client := lab.Must(kgo.NewClient(append(opts, kgo.TransactionalID("payroll"))...))
		defer client.Close()
		if err := client.BeginTransaction(); err != nil {
			return err
		}

		lasting := context.WithoutCancel(ctx)
		for employee, entry := range salaries {
			if _, err := accountOf(employee); err != nil {
				return errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
			}

			err := client.ProduceSync(lasting, &kgo.Record{Topic: "ledger", Value: entry}).FirstErr()
			if err != nil {
				return errors.Join(err, client.EndTransaction(lasting, kgo.TryAbort))
			}
		}
		return client.EndTransaction(lasting, kgo.TryCommit)
	}

	err := faketb.Run("check", func(t testing.TB) { checkAllOrNothing(t, job) })
	require.Regexp(t, `(?s)left the transaction.*accountOf-2/sigterm`, err)
}
