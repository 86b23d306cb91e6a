package clienttest

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/internal/faketb"
)

// InMemory gains these clients nothing. It is on to check that a sweep still moves to sockets.
var cluster = kafkatest.Options{InMemory: true, Topics: map[string]int{"orders": 1, "events": 2}}

type (
	shipFunc = func(ctx context.Context, order []byte) error
	testFunc = func(t testing.TB, r *kafkatest.Run)
)

// A consumer ships each record of the topic "orders", as the group "shipping".
type consumer interface {
	consume(p *kafkatest.Process, brokers []string, ship shipFunc) error
}

// A producer writes events to the topic "events", and returns nil if all are stored.
type producer interface {
	produce(p *kafkatest.Process, brokers, events []string) error
}

func shipsAll(c consumer) testFunc {
	return func(t testing.TB, r *kafkatest.Run) {
		r.Produce("orders", "a", "b")
		shipped := map[string]bool{}
		r.Consumer("shipping", []string{"orders"}, func(p *kafkatest.Process) error {
			return c.consume(p, r.Addrs(), func(ctx context.Context, order []byte) error {
				return p.Call(ctx, "ship", string(order), func() { shipped[string(order)] = true })
			})
		})
		require.Len(t, shipped, 2, "an order is lost")
	}
}

// forwardsAll checks a consumer that ships by writing an event, with only the fault CrashBefore.
func forwardsAll(c consumer, w producer) testFunc {
	return func(t testing.TB, r *kafkatest.Run) {
		if r.Fault != "" && r.Fault != kafkatest.CrashBefore {
			t.Skip("no other fault holds a write")
		}
		r.Produce("orders", "a", "b")
		r.Consumer("shipping", []string{"orders"}, func(p *kafkatest.Process) error {
			return c.consume(p, r.Addrs(), func(_ context.Context, order []byte) error {
				return w.produce(p, r.Addrs(), []string{string(order)})
			})
		})
		require.Subset(t, r.Values("events"), []string{"a", "b"}, "an event is lost")
	}
}

const lostWrite = `is lost.*Produce-\d/crash-before`

// storesAll checks that no event is lost and, with once, that only a restart repeats one.
func storesAll(w producer, once bool) testFunc {
	return func(t testing.TB, r *kafkatest.Run) {
		events := []string{"a", "b"}
		starts := 0
		r.Job(func(p *kafkatest.Process) error {
			p.Do(func() { starts++ })
			return w.produce(p, r.Addrs(), events)
		})

		stored := slices.Sorted(slices.Values(r.Values("events")))
		require.Subset(t, stored, events, "an event is lost")
		if once && starts == 1 {
			require.Equal(t, events, stored, "an event is repeated")
		}
	}
}

type sweepCase struct {
	name string
	test testFunc
	want string // a pattern for the failure, or "" if the service is correct
}

// runCases runs all sweeps at once, since they mostly wait.
func runCases(t *testing.T, cases []sweepCase) {
	t.Parallel()
	var running sync.WaitGroup
	for _, c := range cases {
		running.Go(func() { t.Run(c.name, c.run) })
	}
	running.Wait()
}

func (c sweepCase) run(t *testing.T) {
	if c.want == "" {
		kafkatest.Sweep(t, cluster, c.test)
		return
	}
	err := faketb.Run(c.name, func(t testing.TB) { kafkatest.Sweep(t, cluster, c.test) })
	require.Regexp(t, "(?s)"+c.want, err)
}
