package sim

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"logbook/engine/controller"
	_ "logbook/engine/controller/quorum" // registers the quorum controller
	"logbook/engine/replica"
	"logbook/engine/service"
)

// world is a running simulation: a queue of events, and the state that they act on.
type world struct {
	cfg     Config
	acks    replica.Acks
	design  Design
	pcg     *rand.PCG
	rng     *rand.Rand        // a shared generator, which world.random reseeds before each use
	draws   map[uint64]uint64 // calls to world.random at the current virtual time, by random stream ID
	drawnAt time.Time
	zero    time.Time
	now     time.Time

	events eventHeap
	soon   []event // events that are due now
	seq    uint64

	brokers            []*broker // indexed by broker ID minus 1
	links              map[[2]int]bool
	messageLossPercent int // percentage of messages dropped
	slow               map[int]bool
	replyLossPercent   int // percentage of the group coordinator's responses dropped
	corrupted          int // ID of the only broker that RotNext faults may corrupt; 0 until the first one picks it

	swarm    *swarm // nil until a swarm test starts its workload
	rewinds  rewindLog
	clients  *clients
	txns     *txnChecker // nil unless the workload includes transactions
	checks   *checker
	trace    strings.Builder
	draw     *drawing
	recorder *recorder
	stopped  bool
}

// event is a scheduled function. Simultaneous events run in the order in which they were scheduled.
type event struct {
	at  int64 // when the event is due, in nanoseconds since the simulation started
	seq uint64
	do  func()
}

func (e event) before(o event) bool { return e.at < o.at || e.at == o.at && e.seq < o.seq }

// eventHeap is a min-heap of events. It is on the hot path, so it avoids the allocations of container/heap.
type eventHeap []event

func (h *eventHeap) push(e event) {
	*h = append(*h, e)
	s := *h
	for i := len(s) - 1; i > 0; {
		parent := (i - 1) / 2
		if !s[i].before(s[parent]) {
			return
		}
		s[i], s[parent] = s[parent], s[i]
		i = parent
	}
}

func (h *eventHeap) pop() event {
	s := *h
	first, last := s[0], len(s)-1
	s[0], s[last] = s[last], event{}
	s = s[:last]
	*h = s
	for i := 0; ; {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < last; child++ {
			if s[child].before(s[least]) {
				least = child
			}
		}
		if least == i {
			return first
		}
		s[i], s[least] = s[least], s[i]
		i = least
	}
}

// runAfter schedules fn to run after d of virtual time.
func (w *world) runAfter(d time.Duration, fn func()) {
	w.seq++
	e := event{int64(w.now.Sub(w.zero) + d), w.seq, fn}
	if d == 0 {
		w.soon = append(w.soon, e) // events due now are already in order, so skip the heap
		return
	}
	w.events.push(e)
}

// next removes and returns the earliest event, if it is due by the deadline.
func (w *world) next(deadline int64) (event, bool) {
	if len(w.soon) > 0 && (len(w.events) == 0 || w.soon[0].before(w.events[0])) {
		e := w.soon[0]
		w.soon = w.soon[1:]
		return e, true
	}
	if len(w.events) == 0 || w.events[0].at > deadline {
		return event{}, false
	}
	return w.events.pop(), true
}

// runEvery calls fn at intervals of d until the simulation ends.
func (w *world) runEvery(d time.Duration, fn func()) {
	var again func()
	again = func() {
		if w.stopped {
			return
		}
		fn()
		w.runAfter(d, again)
	}
	w.runAfter(d, again)
}

// run processes events up to the given time.
func (w *world) run(until time.Duration) {
	for {
		e, ok := w.next(int64(until))
		if !ok {
			w.now = w.zero.Add(until)
			return
		}
		w.now = w.zero.Add(time.Duration(e.at))
		e.do()
		w.recorder.sample()
	}
}

// tracef appends a line to the trace.
func (w *world) tracef(format string, args ...any) {
	fmt.Fprintf(&w.trace, "%9v  %s\n", w.now.Sub(w.zero), fmt.Sprintf(format, args...))
}

// random returns a random number generator for one source of randomness, such as a network link or a disk. Its seed
// combines the run's seed, the virtual time and the source's stream ID.
//
// Choices made at earlier times do not affect it. A failing run can therefore be minimized by removing faults without
// changing the other random choices.
func (w *world) random(what uint64) *rand.Rand {
	if !w.now.Equal(w.drawnAt) {
		clear(w.draws)
		w.drawnAt = w.now
	}
	w.draws[what]++
	w.pcg.Seed(w.cfg.Seed^uint64(w.now.Sub(w.zero))*0x9e3779b97f4a7c15, what<<20|w.draws[what])
	w.rng.Uint64() // discard the first value, which is poorly randomized right after seeding
	return w.rng
}

// IDs of the simulator's independent random number streams.
const (
	forLink   = 0 // network links; each link uses the stream ID forLink + 16*sender + receiver
	forDisk   = 1 << 10
	forClient = 2 << 10
	forCrash  = 3 << 10
)

// between returns a random duration from low to high.
func between(rng *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(rng.Int64N(int64(high-low)+1))
}

// transmit schedules the arrival of a message between brokers, subject to the network's faults.
func (w *world) transmit(from, to int, latency time.Duration, arrive func()) (sent bool) {
	if w.links[[2]int{from, to}] {
		return false
	}
	rng := w.random(forLink + uint64(16*from+to))
	if w.messageLossPercent > 0 && rng.IntN(100) < w.messageLossPercent {
		return false
	}
	delay := between(rng, time.Millisecond, 4*time.Millisecond)
	if w.messageLossPercent > 0 && rng.IntN(4) == 0 {
		delay = between(rng, time.Millisecond, 300*time.Millisecond) // a long random delay lets later messages overtake this one
	}
	if w.slow[from] || w.slow[to] {
		delay += between(rng, 100*time.Millisecond, 900*time.Millisecond)
	}
	w.runAfter(latency+delay, arrive)
	if w.messageLossPercent > 0 && rng.IntN(100) < w.messageLossPercent {
		w.runAfter(between(rng, time.Millisecond, 300*time.Millisecond), arrive) // deliver the message a second time
	}
	return true
}

// Result is the outcome of a run.
type Result struct {
	Schedule   Schedule
	Violations []string
	Trace      string
	Hash       uint64 // hash of the event trace; equal for identical runs
	Virtual    time.Duration
	Written    int // records acknowledged
	Diagram    string
	Exercised  []string // features that took effect in the run; compaction, for example, counts only if it removed a record
}

// Run simulates a cluster under the faults in s, gives it time to recover, and then runs the final correctness checks.
func Run(s Schedule) (Result, error) { return RunDesign(s, Design{}) }

// Design lets a caller replace parts of the broker, such as the replication state machine, to test another algorithm.
// The zero value uses the production code.
type Design = service.Design

// RunDesign is like [Run], but the brokers use the alternative components in d, such as another replication algorithm.
func RunDesign(s Schedule, d Design) (Result, error) { return runDesign(s, d, nil) }

func runDesign(s Schedule, d Design, rec *recorder) (Result, error) {
	if err := s.validate(); err != nil {
		return Result{}, err
	}
	cfg, acks, err := s.Config.withDefaults()
	if err != nil {
		return Result{}, err
	}
	if cfg.isSwarm() && rec != nil {
		return Result{}, errors.New("sim: cannot animate a run that combines random features (--swarm); use \"logbook sim replay\" to see its trace")
	}
	w := &world{
		cfg: cfg, acks: acks, design: d, pcg: rand.NewPCG(0, 0), draws: map[uint64]uint64{},
		zero: time.Unix(1_000_000_000, 0), links: map[[2]int]bool{}, slow: map[int]bool{},
	}
	w.now = w.zero
	w.rng = rand.New(w.pcg)
	w.checks = newChecker(w)
	w.draw = newDrawing(w)
	if err := w.build(); err != nil {
		return Result{}, err
	}
	if cfg.isSwarm() {
		return w.runSwarm(s.Steps), nil
	}
	w.recorder = rec
	w.recorder.start(w, s)
	w.clients = newClients(w)
	if cfg.Transactions {
		w.txns = newTxnChecker(w)
	}
	if slices.Contains(cfg.Faults, Again) {
		startTopicRecreator(w)
	}
	if kind, _ := controller.KindByName(cfg.Controller, cfg.Brokers); kind.ManualFailover {
		w.runEvery(900*time.Millisecond, w.runOperator)
	}
	for _, step := range s.Steps {
		w.runAfter(step.At, func() { w.step(step) })
	}
	w.run(setupTime + cfg.Length)
	w.endFaults()
	w.run(setupTime + cfg.Length + 3*time.Second)
	w.draw.quiet = true
	w.clients.probe = true
	w.run(setupTime + cfg.Length + recovery)
	w.checks.checkFinal()
	if w.txns != nil {
		w.txns.checkFinal()
	}
	w.recorder.end()
	return w.result(s.Steps), nil
}

// result stops the simulation and returns its outcome.
func (w *world) result(steps []Step) Result {
	w.stopped = true
	for _, b := range w.brokers {
		w.checks.checkRollback(b)
	}

	h := fnv.New64a()
	h.Write([]byte(w.trace.String()))
	return Result{
		Schedule: Schedule{w.cfg, steps}, Violations: w.checks.found, Trace: w.trace.String(), Hash: h.Sum64(),
		Virtual: w.now.Sub(w.zero), Written: w.checks.acknowledgements(), Diagram: w.draw.svg(),
	}
}

// isNearEnd reports whether the run is too close to its end to start new work.
func (w *world) isNearEnd() bool { return w.now.Sub(w.zero) > setupTime+w.cfg.Length+recovery-settling }

// setupTime is the time allowed for starting the brokers and creating the topics.
const setupTime = 2 * time.Second

// recovery is the time that the cluster has to recover after the faults.
const recovery = 25 * time.Second

// step injects one scheduled fault, or performs one scheduled operation.
func (w *world) step(s Step) {
	if s.What != "produce" {
		w.tracef("%s", s.what())
		w.recorder.event("fault", s.A, nil, "%s", s.describe())
	}
	switch s.What {
	case "cut", "heal", "lossy", "calm", "slow", "fast", "rot", "disk error", "disk well", "pause", "resume", "drift",
		"lose disk", "old disk", "rot next", "full disk", "lose replies", "keep replies":
		w.draw.step(s)
	}
	switch s.What {
	case "produce":
		w.clients.produce(s.A)
	case "crash":
		w.brokers[s.A-1].crash()
	case "kill":
		w.brokers[s.A-1].kill()
	case "delay replication":
		w.brokers[s.A-1].delay = time.Duration(s.N) * time.Millisecond
	case "restart":
		w.brokers[s.A-1].start()
	case "cut":
		w.cut(s.A, s.B)
	case "heal":
		clear(w.links)
	case "lossy":
		w.messageLossPercent = s.N
	case "calm":
		w.messageLossPercent = 0
	case "slow":
		w.slow[s.A] = true
	case "fast":
		delete(w.slow, s.A)
	case "silence":
		w.clients.members[s.A-1].silent = true
	case "speak":
		w.clients.members[s.A-1].silent = false
	case "rot":
		w.brokers[s.A-1].corrupt()
	case "move":
		w.reassign(parts[s.A-1], s.B)
	case "vote":
		w.changeVoter(s.A, []controller.MemberChangeKind{controller.GiveVote, controller.TakeVote, controller.TakeVote}[s.N%3])
	case "pause":
		w.brokers[s.A-1].paused = w.brokers[s.A-1].up
	case "resume":
		w.brokers[s.A-1].resume()
	case "drift":
		w.brokers[s.A-1].drift(int64(s.N))
	case "lose disk":
		w.brokers[s.A-1].loseDisk()
	case "copy disk":
		w.brokers[s.A-1].snapshotDisk()
	case "old disk":
		w.brokers[s.A-1].restoreDisk()
	case "disk error":
		w.brokers[s.A-1].failing = true
	case "rot next":
		w.corruptNextLeader(corruptible[s.A-1])
	case "full disk":
		w.brokers[s.A-1].full = true
	case "lose replies":
		w.replyLossPercent = s.N
	case "keep replies":
		w.replyLossPercent = 0
	case "disk well":
		w.brokers[s.A-1].failing, w.brokers[s.A-1].full = false, false
	}
}

func (w *world) cut(a, b int) {
	if b > 0 {
		w.links[[2]int{a, b}] = true
		return
	}
	for other := 0; other <= len(w.brokers); other++ {
		if other != a {
			w.links[[2]int{a, other}], w.links[[2]int{other, a}] = true, true
		}
	}
}

// endFaults ends every fault except clock drift and replication delays, and restarts crashed brokers. A broker that
// only had disk errors is left running, because it must recover without a restart.
func (w *world) endFaults() {
	clear(w.links)
	clear(w.slow)
	w.messageLossPercent, w.replyLossPercent = 0, 0
	for _, m := range w.clients.members {
		m.silent = false
	}
	for _, b := range w.brokers {
		b.failing, b.full = false, false
		b.crashPoints = nil
		if b.paused {
			b.resume()
		}
		b.start()
	}
	w.tracef("all faults end")
	w.recorder.event("fault", 0, nil, "all faults end")
	w.runAfter(2*time.Second, w.wipeStaleDisks)
}

// wipeStaleDisks simulates an administrator. If a broker reports that its disk was restored from an old snapshot, the
// administrator wipes the disk and restarts the broker.
func (w *world) wipeStaleDisks() {
	for _, b := range w.brokers {
		if !b.up {
			continue
		}
		if problem := b.service.QuorumProblem(); problem != "" {
			w.tracef("broker %d gets an empty disk: %s", b.id, problem)
			b.loseDisk()
			b.start()
		}
	}
}
