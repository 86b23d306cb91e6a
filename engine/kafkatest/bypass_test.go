package kafkatest_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// writeOrder writes one record with a client of its own.
func writeOrder(ctx context.Context, opts ...kgo.Opt) error {
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	return client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr()
}

// sweepJob returns a sweep of a job that may use the topic "orders".
func sweepJob(main func(r *kafkatest.Run, p *kafkatest.Process) error) sweepFunc {
	return func(t testing.TB, opt kafkatest.Options) {
		opt.Topics = map[string]int{"orders": 1}
		kafkatest.Sweep(t, opt, func(_ testing.TB, r *kafkatest.Run) {
			r.Job(func(p *kafkatest.Process) error { return main(r, p) })
		})
	}
}

func writeWithoutOpts(r *kafkatest.Run, p *kafkatest.Process) error {
	writeOrder(p.Ctx, kgo.SeedBrokers(r.Addrs()...))
	return p.Call(p.Ctx, "save", "x", nil)
}

func writeWithSecondClient(r *kafkatest.Run, p *kafkatest.Process) error {
	writeOrder(p.Ctx, append(p.Opts, kgo.Dialer(r.Dial))...)
	return writeOrder(p.Ctx, p.Opts...)
}

// sweepSharedClient lends the service a client of the test, for two of its four writes.
func sweepSharedClient(t testing.TB, _ kafkatest.Options) {
	kafkatest.Sweep(t, oneTopic, func(t testing.TB, r *kafkatest.Run) {
		shared, err := kgo.NewClient(kgo.SeedBrokers(r.Addrs()...), kgo.Dialer(r.Dial))
		require.NoError(t, err)
		defer shared.Close()

		// As in sarama, the goroutine that sends is as old as the client.
		writes := make(chan chan struct{})
		defer close(writes)
		go func() {
			for done := range writes {
				shared.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"})
				close(done)
			}
		}()
		write := func() {
			done := make(chan struct{})
			writes <- done
			<-done
		}
		write()

		r.Job(func(p *kafkatest.Process) error {
			own, err := kgo.NewClient(p.Opts...)
			if err != nil {
				return err
			}
			defer own.Close()

			p.Do(write)
			write()
			write()
			return own.Ping(p.Ctx)
		})
	})
}

func TestAFakeMayUseItsOwnClient(t *testing.T) {
	t.Parallel()
	sweepJob(func(r *kafkatest.Run, p *kafkatest.Process) error {
		return p.Call(p.Ctx, "publish", "x", func() {
			writeOrder(context.Background(), kgo.SeedBrokers(r.Addrs()...), kgo.Dialer(r.Dial))
		})
	})(t, virtual)
}

func TestTheTestMayWriteWhileTheServiceRuns(t *testing.T) {
	t.Parallel()
	kafkatest.Sweep(t, oneTopic, func(t testing.TB, r *kafkatest.Run) {
		if r.Fault != "" && r.Fault != kafkatest.Sigterm {
			t.Skip("one fault is enough")
		}
		written := make(chan struct{})
		go func() {
			defer close(written)
			writeOrder(t.Context(), kgo.SeedBrokers(r.Addrs()...), kgo.Dialer(r.Dial))
		}()

		r.Job(func(p *kafkatest.Process) error {
			<-written
			return writeOrder(p.Ctx, p.Opts...)
		})
		require.GreaterOrEqual(t, len(r.Values("orders")), 2)
	})
}
