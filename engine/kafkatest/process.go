package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/internal/fakeproc"
)

// A Process is one start of a service, in a [Run] or as an [Instance]. When it crashes or
// returns, its goroutines can no longer reach the brokers, and Call and Do have no effect. Its
// methods are safe for concurrent use.
type Process struct {
	Ctx context.Context // canceled as by SIGTERM, and when the process is gone
	// Opts are for every franz-go client of the service, which should pass them after its own. They connect the client
	// to the cluster, and in a sweep they shorten its intervals. Other clients use Dial or DialContext.
	Opts []kgo.Opt

	cluster  *Cluster
	run      *Run // nil for an Instance
	os       *fakeproc.Process
	name, id string        // id is unique among all runs
	returned chan struct{} // closed when main has returned
	stall    string        // how it was found idle, if it was
	reap     func()
	killOnce sync.Once

	succeeded, killed, commitRefused atomic.Bool
	wroteWithoutAcks                 atomic.Bool
	problem                          atomic.Pointer[string]
	calls                            calls
	thawed                           atomic.Pointer[chan struct{}] // nil unless the process is frozen

	connected        atomic.Bool // through Opts or the dialer
	usedDialer       atomic.Bool
	doomed           atomic.Bool // it will be killed at a request that is in flight
	held             atomic.Pointer[heldWrite]
	hasUnwiredClient atomic.Bool
	unwiredRequest   atomic.Pointer[string] // the type of a point that anyone sent past the sweep

	mu           sync.Mutex
	clients      map[*kgo.Client]bool // those that are not closed
	groups       map[string]bool
	transactions map[string]bool  // by transactional ID; true if it has written since its last EndTxn
	startOffsets map[string]int64 // the lowest that it has fetched, by partition
}

var (
	processIDs atomic.Int64
	errGone    = errors.New("kafkatest: the process is gone")
)

// newProcess returns a process that does not run yet.
func (c *Cluster) newProcess(name string, opts ...kgo.Opt) *Process {
	p := &Process{cluster: c, run: c.run, name: name, id: fmt.Sprint(processIDs.Add(1)), returned: make(chan struct{}),
		clients: map[*kgo.Client]bool{}, groups: map[string]bool{}, transactions: map[string]bool{}, startOffsets: map[string]int64{}}
	p.os = fakeproc.New(p.dial)
	p.Ctx = p.os.Context()
	p.Opts = slices.Clip(slices.Concat(c.clientOpts(), p.os.Opts(), opts, []kgo.Opt{kgo.WithHooks(processHooks{p})}))
	return p
}

func (r *Run) startProcess(main func(p *Process) error) *Process {
	r.starts++
	p := r.newProcess(fmt.Sprint("process ", r.starts),
		kgo.AutoCommitInterval(r.timing.interval), kgo.FetchMaxWait(r.timing.interval), kgo.MetadataMinAge(2*minPause),
		kgo.RetryBackoffFn(func(failures int) time.Duration { return min(minPause<<min(failures, 10), time.Second) }))
	p.reap = sync.OnceFunc(p.closeClients)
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
	case p.held.Load() != nil:
		p.kill()
	case panicked != nil:
		p.problem.Store(new(fmt.Sprintf("panicked: %v\n%s", panicked, debug.Stack())))
	default:
		p.succeeded.Store(err == nil && p.Ctx.Err() == nil)
		p.run.trace.notef("%s returns %s", p.name, strings.ReplaceAll(fmt.Sprint(err), "\n", "; "))
	}
	p.os.Exit()
}

// fail ends the process, for a reason that will fail the test.
func (p *Process) fail(format string, args ...any) {
	p.problem.Store(new(fmt.Sprintf(format, args...)))
	p.os.Exit()
}

// awaitThaw waits while the process is frozen, unless it is gone.
func (p *Process) awaitThaw() {
	if thawed := p.thawed.Load(); thawed != nil {
		select {
		case <-*thawed:
		case <-p.os.Done():
		}
	}
}

func (p *Process) kill() {
	p.killOnce.Do(func() {
		if p.os.Gone() {
			return
		}
		p.killed.Store(true)
		p.run.crashed.Store(true)
		p.run.trace.notef("%s is killed", p.name)
		p.os.Kill("out of memory")
	})
}

// DialContext connects a client that cannot take Opts to one of [Cluster.Addrs], as part of the process.
// It fits kafka-go's Dialer.DialFunc and Transport.Dial.
//
// Such clients do not work in virtual time, so leave Options.InMemory off. With it, an instance fails
// the test. In a sweep, the first dial never returns, and the run starts again on sockets while the
// first attempt keeps its locks.
func (p *Process) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	r := p.run
	if p.os.Gone() {
		time.Sleep(realTiming.interval) // a client that was never closed may redial forever
		return nil, errGone
	}
	if p.cluster.opt.InMemory {
		if r == nil {
			p.fail("uses Process.Dial or DialContext, which need the real clock; leave Options.InMemory off")
			return nil, errGone
		}
		r.requestSockets()
		r.freezeIfAbandoned()
	}

	p.usedDialer.Store(true)
	return p.os.Connect(ctx, network, address)
}

// Dial is DialContext without a context. With it, a Process fits sarama's Config.Net.Proxy.Dialer.
func (p *Process) Dial(network, address string) (net.Conn, error) {
	return p.DialContext(context.Background(), network, address)
}

// holdTime returns how long a call hangs before CrashBefore.
func (p *Process) holdTime() time.Duration {
	if p.usedDialer.Load() {
		return dialerHold
	}
	return p.run.timing.hold
}

// fetchGap returns the time between two records that must arrive in different polls.
func (p *Process) fetchGap() time.Duration {
	if p.usedDialer.Load() {
		return dialerFetchGap
	}
	return minPause
}

// isBusy reports whether stopping the process now would add a second fault, or forestall the first.
func (p *Process) isBusy() bool { return p.doomed.Load() || p.calls.inFlight() }

// Call is a point at which the service calls another system, such as a database. Use it in the fake that the test gives
// to the service. name is the kind of call, and part of the subtests' names. detail tells the calls apart, such as an
// order's ID: a call that repeats an earlier one does not count as progress.
//
// Call runs effect, which may be nil, unless the fault prevents it or ctx has ended. It returns the error that the fake
// should return. As with a real system, an error does not tell whether the call had its effect. A call takes about 2 ms,
// unless it times out, with an error that matches [context.DeadlineExceeded]. In an [Instance], it has no
// faults and takes no time.
//
// The effects of Call and Do run one at a time, so they need no lock, and must not use Call or Do themselves.
func (p *Process) Call(ctx context.Context, name, detail string, effect func()) error {
	text := strings.TrimSpace("calls " + name + " " + detail)
	c := &call{p: p, series: series{name, callSeries}, faults: callFaults, text: text}
	return c.execute(ctx, effect)
}

// Do runs an effect that cannot fail, such as taking the next input or confirming an order, unless the process is gone.
// It is not a point.
func (p *Process) Do(effect func()) { p.apply(effect) }

// apply runs an effect, unless the process is gone.
func (p *Process) apply(effect func()) bool {
	if p.held.Load().isOverdue() {
		<-p.os.Done()
		return false
	}

	if !p.lockEffects() {
		return false
	}
	defer func() { <-p.cluster.effects }()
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

// lockEffects waits for the process's turn to run an effect. It reports false if the process is gone.
func (p *Process) lockEffects() bool {
	for !p.os.Gone() {
		p.awaitThaw()
		select {
		case p.cluster.effects <- struct{}{}:
			if p.thawed.Load() == nil {
				return true
			}
			<-p.cluster.effects // a frozen process must not hold up the others
		case <-p.os.Done():
		}
	}
	return false
}

// pass records a step, and returns its fault. It has already sent SIGTERM or started the outage.
func (p *Process) pass(s step) Fault {
	if p.run == nil || p.os.Gone() {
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
		p.fail("hangs in a loop: the run has taken more than %d steps", maxSteps)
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
	_ = p.run.await(p.returned, settle, nil) // a process that was killed need not return
	p.closeOpenClients()
	_ = p.run.await(p.returned, settle, nil)
}

func (p *Process) closeOpenClients() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.clients {
		go c.CloseAllowingRebalance()
	}
	clear(p.clients)
}

// requireWired fails the test if the service wrote or committed where no fault can reach it.
func (p *Process) requireWired() {
	r := p.run
	r.t.Helper()
	request := p.unwiredRequest.Load()
	neverConnected := r.Fault == "" && !p.connected.Load()
	if request != nil && (p.hasUnwiredClient.Load() || neverConnected) {
		r.t.Fatalf("kafkatest: %s bypassed the sweep: no fault can reach the client that sent %s. %s. "+
			"If the client belongs to the test, use it inside Process.Do", p.name, *request, wiringAdvice)
	}
}

// explainLag returns a line of advice if the process began to read a lagging partition at its end.
func (p *Process) explainLag(w *groupWait) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range w.lagging {
		name := partitionName(id.Topic, int32(id.ID))
		if end := w.ends[id]; end > 0 && p.startOffsets[name] == end {
			return fmt.Sprintf("\nLikely cause: %s started at the end of %s, after its input. %s",
				p.name, name, startAdvice)
		}
	}
	return ""
}

const startAdvice = "Start at the oldest offset: set Consumer.Offsets.Initial to " +
	"sarama.OffsetOldest, or leave kafka-go's StartOffset and franz-go's ConsumeStartOffset and " +
	"ConsumeResetOffset at their defaults"

// logGoroutines logs the goroutines that outlive main. They would end with a real process.
func (p *Process) logGoroutines() {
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
	if !ended() && r.await(nil, fixed(r.timing.settle), ended) != nil {
		r.t.Logf("kafkatest: %s returned and left a goroutine running%s", p.name, left)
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
