package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/internal/fakeproc"
)

// A Process is one start of the service in a [Run]. When it crashes or returns, its goroutines can no longer reach the
// brokers, and Call and Do have no effect. Its methods are safe for concurrent use.
type Process struct {
	Ctx context.Context // canceled as by SIGTERM, and when the process is gone
	// Opts are for every franz-go client of the service, which should pass them after its own. They connect the client
	// through the sweep, and shorten its intervals.
	Opts []kgo.Opt

	run      *Run
	os       *fakeproc.Process
	name, id string        // id is unique among all runs
	returned chan struct{} // closed when main has returned
	stall    string        // how it was found idle, if it was
	reap     func()

	succeeded, killed, commitRefused atomic.Bool
	wroteWithoutAcks                 atomic.Bool
	problem                          atomic.Pointer[string]
	lateCalls                        atomic.Int64

	mu           sync.Mutex
	clients      map[*kgo.Client]bool // those that are not closed
	groups       map[string]bool
	transactions map[string]bool // by transactional ID; true if it has written since its last EndTxn
}

var (
	processIDs atomic.Int64
	errGone    = errors.New("kafkatest: the process is gone")
)

func (r *Run) startProcess(main func(p *Process) error) *Process {
	r.starts++
	p := &Process{run: r, name: fmt.Sprint("process ", r.starts), id: fmt.Sprint(processIDs.Add(1)), returned: make(chan struct{}),
		clients: map[*kgo.Client]bool{}, groups: map[string]bool{}, transactions: map[string]bool{}}
	p.os = fakeproc.New(p.dial)
	p.reap = sync.OnceFunc(p.closeClients)
	p.Ctx = p.os.Context()
	p.Opts = slices.Clip(slices.Concat(r.clientOpts(), p.os.Opts(), []kgo.Opt{
		kgo.WithHooks(processHooks{p}), kgo.AutoCommitInterval(r.timing.interval), kgo.FetchMaxWait(r.timing.interval), kgo.MetadataMinAge(2 * minPause),
		kgo.RetryBackoffFn(func(failures int) time.Duration { return min(minPause<<min(failures, 10), time.Second) }),
	}))
	r.current.Store(p)
	r.trace.notef("%s starts", p.name)
	go func() {
		defer close(p.returned)
		err := errors.New("nothing, because its goroutine was ended")
		defer func() { p.exit(recover(), err) }()
		p.labelGoroutine()
		err = main(p)
	}()
	return p
}

func (p *Process) exit(panicked any, err error) {
	switch {
	case p.os.Gone():
	case panicked != nil:
		p.problem.Store(new(fmt.Sprintf("panicked: %v\n%s", panicked, debug.Stack())))
	default:
		p.succeeded.Store(err == nil && p.Ctx.Err() == nil)
		p.run.trace.notef("%s returns %s", p.name, strings.ReplaceAll(fmt.Sprint(err), "\n", "; "))
	}
	p.os.Exit()
}

func (p *Process) kill() {
	if !p.os.Gone() {
		p.killed.Store(true)
		p.run.crashed.Store(true)
		p.run.trace.notef("%s is killed", p.name)
		p.os.Kill("out of memory")
	}
}

// Call is a point at which the service calls another system, such as a database. Use it in the fake that the test gives
// to the service. name is the kind of call, and part of the subtests' names. detail tells the calls apart, such as an
// order's ID: a call that repeats an earlier one does not count as progress.
//
// Call runs effect, which may be nil, unless the fault prevents it or ctx has ended. It returns the error that the fake
// should return. As with a real system, an error does not tell whether the call had its effect.
//
// The effects of Call and Do run one at a time, so they need no lock, and must not use Call or Do themselves.
func (p *Process) Call(ctx context.Context, name, detail string, effect func()) error {
	r, s := p.run, series{name, callSeries}
	text := strings.TrimSpace("calls " + name + " " + detail)
	switch {
	case p.os.Gone():
		return p.refuseLateCall()
	case ctx.Err() != nil:
		r.trace.notef("%s: %v", text, ctx.Err())
		return ctx.Err()
	case r.refuses(s):
		r.trace.notef("%s: connection refused", text)
		return networkError(syscall.ECONNREFUSED)
	}
	fault := p.pass(step{series: s, faults: callFaults, text: text})
	switch fault {
	case LostRequest:
		return networkError(syscall.ECONNRESET)
	case Outage:
		return networkError(syscall.ECONNREFUSED)
	case CrashBefore:
		select {
		case <-time.After(r.timing.hold):
		case <-p.os.Done():
		}
		p.kill()
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if !p.apply(effect) {
		return errGone
	}
	switch fault {
	case LostResponse:
		return networkError(syscall.ECONNRESET)
	case CrashAfter:
		p.kill()
		return errGone
	}
	return nil
}

func networkError(errno syscall.Errno) error {
	return &net.OpError{Op: "call", Net: "tcp", Err: os.NewSyscallError("injected fault", errno)}
}

// refuseLateCall returns an error, which lets most services unwind. It ends a goroutine that keeps trying.
func (p *Process) refuseLateCall() error {
	if p.lateCalls.Add(1) > 100 {
		runtime.Goexit()
	}
	return errGone
}

// Do runs an effect that cannot fail, such as taking the next input or confirming an order, unless the process is gone.
// It is not a point.
func (p *Process) Do(effect func()) { p.apply(effect) }

// apply runs an effect, unless the process is gone.
func (p *Process) apply(effect func()) bool {
	select {
	case p.run.effects <- struct{}{}:
	case <-p.os.Done():
		return false
	}
	defer func() { <-p.run.effects }()
	if p.os.Gone() {
		return false
	}
	if effect != nil {
		pprof.SetGoroutineLabels(context.Background()) // the goroutines that a fake starts are not the service's
		defer p.labelGoroutine()
		effect()
	}
	return true
}

// pass records a step, and returns its fault. It has already sent SIGTERM or started the outage.
func (p *Process) pass(s step) Fault {
	if p.os.Gone() {
		return ""
	}
	r := p.run
	fault := r.trace.pass(s)
	switch fault {
	case Sigterm:
		p.os.Terminate()
	case Outage:
		r.setOutage(r.timing.outage)
	}
	if steps, _ := r.trace.progress(); steps > maxSteps {
		p.problem.Store(new(fmt.Sprintf("hangs in a loop: the run has taken more than %d steps", maxSteps)))
		p.os.Exit()
	}
	return fault
}

// processHooks follows the clients of a process. SIGTERM also comes when a record is handed over, because a request may
// carry the record much later, or with others.
type processHooks struct{ p *Process }

func (h processHooks) OnProduceRecordBuffered(r *kgo.Record) {
	h.p.pass(step{series: series{"buffer", handoverSeries}, faults: handoverFaults, text: "buffers " + quoteValue(r) + " for " + r.Topic})
}

func (h processHooks) OnFetchRecordUnbuffered(r *kgo.Record, polled bool) {
	if polled {
		text := fmt.Sprintf("polls %s from %s/%d, offset %d", quoteValue(r), r.Topic, r.Partition, r.Offset)
		h.p.pass(step{series: series{"poll", handoverSeries}, faults: handoverFaults, text: text})
	}
}

func quoteValue(r *kgo.Record) string {
	const maxBytes = 40
	if len(r.Value) > maxBytes {
		return strconv.Quote(string(r.Value[:maxBytes])) + "..."
	}
	return strconv.Quote(string(r.Value))
}

func (h processHooks) OnNewClient(c *kgo.Client) {
	h.p.mu.Lock()
	defer h.p.mu.Unlock()
	h.p.clients[c] = true
}

func (h processHooks) OnClientClosed(c *kgo.Client) {
	h.p.mu.Lock()
	defer h.p.mu.Unlock()
	delete(h.p.clients, c)
}

// closeClients ends the process, and closes the clients that it does not close itself. Their context has ended, but that
// alone can leave ProduceSync waiting forever.
func (p *Process) closeClients() {
	p.os.Exit()
	settle := fixed(p.run.timing.settle)
	p.run.await(p.returned, settle, nil)
	p.mu.Lock()
	for c := range p.clients {
		go c.CloseAllowingRebalance()
	}
	p.mu.Unlock()
	p.run.await(p.returned, settle, nil)
}

func (p *Process) requireNoLeak() {
	r := p.run
	r.t.Helper()
	if _, inGoTest := r.t.(*testing.T); !inGoTest {
		return
	}
	var left string
	ended := func() bool {
		left = p.goroutines()
		return left == ""
	}
	if !ended() && !r.await(nil, fixed(r.timing.patience), ended) {
		r.t.Fatalf("kafkatest: %s leaks a goroutine, which is still running %v after the service returned%s", p.name, r.timing.patience, left)
	}
}

// requireTransactionsEnded fails the test if the service returned without trying to end a transaction. The next start
// would abort it and hide that, but in production nothing may follow for a long time.
func (p *Process) requireTransactionsEnded() {
	r := p.run
	r.t.Helper()
	_, transactions := p.memberships()
	maps.DeleteFunc(transactions, func(_ string, written bool) bool { return !written })
	if len(transactions) == 0 {
		return
	}
	admin := kadm.NewClient(r.kafkaClient())
	defer admin.Close()
	ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
	defer cancel()
	described, err := admin.DescribeTransactions(ctx, slices.Collect(maps.Keys(transactions))...)
	if err != nil {
		r.t.Fatalf("kafkatest: cannot describe the transactions of %s: %v", p.name, err)
	}
	for _, txn := range described.Sorted() {
		if txn.State == "Ongoing" {
			r.t.Fatalf("kafkatest: %s returned and left the transaction %q open, which blocks read_committed consumers; "+
				"commit or abort on every path, with a context that SIGTERM does not cancel", p.name, txn.TxnID)
		}
	}
}

// expire does at once what the session and transaction timeouts would do, now that the process is gone.
func (p *Process) expire() {
	r := p.run
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
	defer cancel()
	groups, transactions := p.memberships()
	for id := range transactions {
		successor := r.kafkaClient(kgo.TransactionalID(id))
		_, _, err := successor.ProducerID(ctx)
		successor.Close()
		if err != nil {
			r.t.Fatalf("kafkatest: cannot fence the transactional ID %q of %s: %v", id, p.name, err)
		}
	}
	for group := range groups {
		for _, id := range r.Members(group) {
			admin := r.kafkaClient()
			err := removeMember(admin, group, id)
			admin.Close()
			if err != nil && !errors.Is(err, kerr.UnknownMemberID) { // its own request to leave may have been in flight
				r.t.Fatalf("kafkatest: cannot remove %s from group %q: %v", p.name, group, err)
			}
		}
	}
}

func (p *Process) memberships() (groups, transactions map[string]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.groups), maps.Clone(p.transactions)
}
