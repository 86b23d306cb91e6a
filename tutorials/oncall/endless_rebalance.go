package oncall

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/stream"
)

// invoicerService is the service of lesson 28.
type invoicerService = func(ctx context.Context, opts []kgo.Opt, log *slog.Logger, render func(ctx context.Context, job []byte) error) error

// EndlessRebalance replays the first minutes of the incident of lesson 28. Two instances of invoicer read the topic
// "jobs" as the group "invoicer". The topic "invoices" lists what they rendered.
//
// The broker's clock is simulated: a call of render takes five seconds on it, and almost no real time.
func EndlessRebalance(invoicer invoicerService) *Incident {
	r := &invoiceRun{}
	return replay(r.cluster(), func(in *Incident) {
		r.begin(in, invoicer, []int{0})
		for r.elapsed() < replayed && r.settle() {
			if r.elapsed() == 4*renderTime {
				r.scaleUp(invoicer)
				r.settle()
			}
			r.step()
		}
		r.settle()
		in.Cluster.Produce("invoices", r.invoiceList()...)
	})
}

// GradeEndlessRebalance checks that a second instance can join while the first has a backlog: no member is removed from
// the group, no rebalance takes more than two minutes, every job is rendered before it is committed, and at
// most twelve are rendered twice. Then it sweeps one instance.
func GradeEndlessRebalance(invoicer invoicerService) error {
	// Whichever partition moves to the second instance, one of the first two runs has the whole backlog in it.
	for _, busyPartitions := range [][]int{{0}, {1}, {0, 1}} {
		r := &invoiceRun{}
		if err := grade(r.cluster(), func(in *Incident) { r.judge(in, invoicer, busyPartitions) }); err != nil {
			return err
		}
	}
	return sweepWorker("invoicer", "jobs", "render", []string{"j-01", "j-02"}, "job %s was never rendered",
		func(p *process, render workFunc) error { return invoicer(p.ctx, p.opts, p.log, render) })
}

const (
	renderTime   = 5 * time.Second
	backlog      = 30 // jobs in a busy partition, which take longer than maxRebalance
	maxRebalance = 2 * time.Minute
	maxRepeats   = 12
	replayed     = 270 * time.Second
)

// An invoiceRun drives the group in steps of renderTime. Between two steps it waits until every instance has done all
// that it can, so on the broker's clock only rendering takes time, however slow the machine is.
type invoiceRun struct {
	in        *Incident
	instances []*instance
	jobs      []stream.Delivered
	state     string // of the group, as last observed
	steps     atomic.Int64
	drift     atomic.Int64 // a time.Duration; it lets the broker's short timers, such as a fetch's, fire between steps
	mayIdle   bool         // an instance may have no work, so settle cannot expect it to render

	observing sync.Mutex // held by observe, and to add an instance

	mu       sync.Mutex
	invoices []invoice
}

type invoice struct{ job, instance string }

// An instance is a process of invoicer. It is also a hook of its clients.
type instance struct {
	*process
	run        *invoiceRun
	removed    atomic.Bool                   // it was a member, and is not now
	cpu        sync.Mutex                    // held while rendering
	rendering  atomic.Pointer[chan struct{}] // closed to end the call of render
	heartbeats atomic.Int64                  // responses since the last step
	joining    atomic.Bool                   // it is waiting for a JoinGroup response

	member bool          // guarded by invoiceRun.observing
	waited time.Duration // in the current JoinGroup request
}

func (i *instance) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.JoinGroup {
		i.joining.Store(true)
	}
}

func (i *instance) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	switch kmsg.Key(key) {
	case kmsg.JoinGroup:
		i.run.observe() // so that a story tells of a removal before what this instance does next
		i.joining.Store(false)
		i.heartbeats.Store(0)
	case kmsg.Heartbeat:
		i.heartbeats.Add(1)
	}
}

func (r *invoiceRun) elapsed() time.Duration { return time.Duration(r.steps.Load()) * renderTime }

func (r *invoiceRun) clock() string {
	return time.Time{}.Add(9*time.Hour + r.elapsed()).Format(time.TimeOnly)
}

func (r *invoiceRun) cluster() kafkatest.Options {
	began := time.Now()
	return kafkatest.Options{
		Topics: map[string]int{"jobs": 2, "invoices": 1},
		Configure: func(_ int, c *server.Config) {
			c.Now = func() time.Time { return began.Add(r.elapsed() + time.Duration(r.drift.Load())) }
		},
	}
}

// begin writes the backlog, starts one instance, and waits until it is rendering.
func (r *invoiceRun) begin(in *Incident, invoicer invoicerService, busyPartitions []int) {
	r.in = in
	in.logs.setClock(r.clock)
	go func() {
		for in.t.Context().Err() == nil {
			time.Sleep(tick)
			r.drift.Add(int64(tick / 5))
		}
	}()
	for _, partition := range busyPartitions {
		r.addBacklog(partition)
	}
	var offsets kadm.Offsets // the group has run before
	offsets.AddOffset("jobs", 0, 0, -1)
	offsets.AddOffset("jobs", 1, 0, -1)
	in.check(in.Admin.CommitAllOffsets(in.t.Context(), "invoicer", offsets))
	first := r.start(invoicer)
	if !in.await(func() bool { return first.gone() || first.rendering.Load() != nil }) || first.gone() {
		first.stop()
		in.failf("j-01", "%s rendered nothing%s", first.name, first.excuse())
	}
}

// scaleUp starts a second instance, and waits until it has asked to join the group.
func (r *invoiceRun) scaleUp(invoicer invoicerService) {
	second := r.start(invoicer)
	if !r.in.await(func() bool { return len(r.in.Cluster.Members("invoicer")) >= 2 }) {
		r.in.failf("", "the group \"invoicer\" does not have both instances as members%s", second.excuse())
	}
}

func (r *invoiceRun) addBacklog(partition int) {
	var jobs []record.Record
	for i := range backlog {
		jobs = append(jobs, record.Record{Value: fmt.Appendf(nil, `{"id":"j-%02d"}`, len(r.jobs)+i+1)})
	}
	topic, err := r.in.Log.Topic(r.in.t.Context(), "jobs")
	r.in.check(err)
	_, err = topic.AppendTo(r.in.t.Context(), partition, jobs...)
	r.in.check(err)
	r.jobs = r.in.Cluster.Records("jobs")
}

func (r *invoiceRun) start(invoicer invoicerService) *instance {
	i := &instance{run: r}
	started := make(chan struct{})
	i.process = r.in.start(fmt.Sprint("invoicer-", len(r.instances)+1), func(p *process) error {
		<-started
		opts := slices.Concat(p.opts, []kgo.Opt{
			kgo.WithHooks(i), kgo.HeartbeatInterval(tick / 4), kgo.FetchMaxWait(tick),
			kgo.MaxVersions(kversion.V3_6_0()), // the classic group protocol, in which the client sets the heartbeat interval
		})
		return invoicer(p.ctx, slices.Clip(opts), p.log, func(ctx context.Context, job []byte) error { return r.render(ctx, i, recordID(job)) })
	})
	r.observing.Lock()
	defer r.observing.Unlock()
	r.instances = append(r.instances, i)
	close(started)
	return i
}

// render returns after the next step. An instance renders one job at a time.
func (r *invoiceRun) render(ctx context.Context, i *instance, id string) error {
	i.cpu.Lock()
	defer i.cpu.Unlock()
	i.exitIfKilled()
	done := make(chan struct{})
	i.rendering.Store(&done)
	defer i.rendering.CompareAndSwap(&done, nil)
	select {
	case <-done:
	case <-ctx.Done():
		i.exitIfKilled()
		return ctx.Err()
	case <-r.in.t.Context().Done():
		i.exitIfKilled()
	}
	i.note(id, "%s has rendered it at %s.", i.name, r.clock())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.invoices = append(r.invoices, invoice{id, i.name})
	return nil
}

// settle waits until every instance has reacted to the last step, and reports whether any is rendering. If none is, it
// first waits for the group to catch up.
func (r *invoiceRun) settle() (rendering bool) {
	waited := 0
	settled := r.in.await(func() bool {
		waited++
		ready, anyJoining := true, false
		rendering = false
		for _, i := range r.instances {
			joining, busy := i.joining.Load(), i.rendering.Load() != nil
			informed := i.heartbeats.Load() >= 2 || i.removed.Load() // the first heartbeat may have been sent before the step
			ready = ready && (i.gone() || joining || (informed && (busy || r.mayIdle)))
			rendering, anyJoining = rendering || busy, anyJoining || joining
		}
		if state := r.observe(); state != r.state {
			r.state = state
			r.resetHeartbeats()
			return false
		}
		left := len(r.in.uncommitted("invoicer", "jobs", r.jobs))
		r.mayIdle = r.mayIdle || left < len(r.jobs) || waited > patience/3
		if !rendering {
			return left == 0 && waited > hold/5
		}
		// An instance that waits for a JoinGroup response is ready only if the broker is waiting too.
		return ready && (!anyJoining || r.state == "PreparingRebalance")
	})
	if !settled && rendering {
		r.in.failf("", "an instance sends too few heartbeats for the simulated clock; pass opts to kgo.NewClient after your own options")
	}
	return rendering
}

func (r *invoiceRun) resetHeartbeats() {
	for _, i := range r.instances {
		i.heartbeats.Store(0)
	}
}

// observe returns the group's state, and notes which instances have lost their membership.
func (r *invoiceRun) observe() (state string) {
	r.observing.Lock()
	defer r.observing.Unlock()
	groups, err := r.in.Admin.DescribeGroups(r.in.t.Context(), "invoicer")
	if err != nil || groups["invoicer"].Err != nil {
		return ""
	}
	for _, i := range r.instances {
		was := i.member
		i.member = false
		for _, m := range groups["invoicer"].Members {
			i.member = i.member || m.ClientID == i.name
		}
		if was && !i.member && !i.gone() {
			i.noteAll("The broker removes %s from the group at %s.", i.name, r.clock())
		}
		i.removed.Store((was || i.removed.Load()) && !i.member)
	}
	return groups["invoicer"].State
}

// step lets renderTime pass.
func (r *invoiceRun) step() {
	var calls []*chan struct{}
	for _, i := range r.instances {
		calls = append(calls, i.rendering.Swap(nil))
		if i.joining.Load() {
			i.waited += renderTime
		} else {
			i.waited = 0
		}
	}
	r.steps.Add(1)
	r.in.Cluster.Server(1).Service().Tick()
	r.observe()
	r.resetHeartbeats()
	for _, done := range calls {
		if done != nil {
			close(*done)
		}
	}
}

func (r *invoiceRun) rendered() []invoice {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.invoices)
}

func (r *invoiceRun) invoiceList() (values []string) {
	for _, v := range r.rendered() {
		values = append(values, fmt.Sprintf(`{"job":%q,"instance":%q}`, v.job, v.instance))
	}
	return values
}

// repeats returns the jobs that were rendered again, in the order in which that happened.
func (r *invoiceRun) repeats() (jobs []string) {
	seen := map[string]bool{}
	for _, v := range r.rendered() {
		if seen[v.job] {
			jobs = append(jobs, v.job)
		}
		seen[v.job] = true
	}
	return jobs
}

func (r *invoiceRun) judge(in *Incident, invoicer invoicerService, busyPartitions []int) {
	r.begin(in, invoicer, busyPartitions)
	r.scaleUp(invoicer)
	first := r.instances[0]
	first.noteAll("%s asks to join the group at %s, which starts a rebalance.", r.instances[1].name, r.clock())
	for r.settle() {
		for _, i := range r.instances {
			if i.removed.Load() && !i.gone() {
				r.failRemoved(i)
			}
			if i.waited > maxRebalance {
				in.failf(first.lastRecord(), "a rebalance has lasted more than %v, and %s has been unable to start work", maxRebalance, i.name)
			}
		}
		if repeats := r.repeats(); len(repeats) > maxRepeats {
			in.failf(repeats[0], "more than %d jobs were rendered twice", maxRepeats)
		}
		r.requireNoEarlyCommit()
		r.step()
	}
	for _, i := range r.instances {
		i.os.Terminate()
	}
	var excuse strings.Builder
	for _, i := range r.instances {
		i.stop()
		excuse.WriteString(i.excuse())
	}
	if missing := r.unrendered(); len(missing) > 0 {
		in.failf(missing[0], "job %s was never rendered%s", missing[0], excuse.String())
	}
	in.requireCommitted("invoicer", "jobs", r.jobs)
}

func (r *invoiceRun) unrendered() (ids []string) {
	rendered := r.rendered()
	for _, job := range r.jobs {
		if id := recordID(job.Value); !slices.ContainsFunc(rendered, func(v invoice) bool { return v.job == id }) {
			ids = append(ids, id)
		}
	}
	return ids
}

// requireNoEarlyCommit ends the script if the group has committed past a job that is not rendered.
func (r *invoiceRun) requireNoEarlyCommit() {
	safe := r.in.uncommitted("invoicer", "jobs", r.jobs)
	for _, id := range r.unrendered() {
		if !slices.ContainsFunc(safe, func(job stream.Delivered) bool { return recordID(job.Value) == id }) {
			r.in.failf(id, "job %s has not been rendered, but the group has committed past it, so a restart would lose it", id)
		}
	}
}

// failRemoved ends the script after one more step, in which the story shows what the removal leads to.
func (r *invoiceRun) failRemoved(i *instance) {
	at := r.clock()
	r.step()
	r.settle()
	id := i.lastRecord()
	if repeats := r.repeats(); len(repeats) > 0 {
		id = repeats[0]
	}
	r.in.failf(id, "the broker removed %s from the group at %s, although it was running", i.name, at)
}
