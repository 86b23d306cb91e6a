package stage_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/lab/stage"
)

// The tests in this file compare the stage's numbers with plain counts from the logs, and from the
// history of what each producer was told.

const trialPartitions = 3

func partition(id int) stage.Partition { return stage.Partition{Topic: "flights", ID: id} }

// trial is a run with several loads and groups under seeded faults.
type trial struct {
	*stage.Stage
	t       *testing.T
	brokers int
	loads   []trialLoad
	groups  map[string][]*stage.Group // the handles of each group
	started time.Duration

	// What a consumer could last see, which checkLags finds by looking after every event.
	highWatermarks map[stage.Partition]int64
	commits        map[string]int64 // by group and partition
	hasOutageLag   bool
}

type trialLoad struct {
	*stage.Load
	acks       stage.Acks
	rate       int
	partitions []stage.Partition
}

func startTrial(t *testing.T, seed int) *trial {
	brokers := 3 + seed%2
	racks := []string{"a", "b", "c", "a"}[:brokers]
	tr := &trial{
		Stage: stage.Open(stage.Options{Seed: seed, Racks: racks, MinInSync: 1 + seed/2%2}),
		t:     t, brokers: brokers, groups: map[string][]*stage.Group{},
		highWatermarks: map[stage.Partition]int64{}, commits: map[string]int64{},
	}
	tr.SetRackDelay("a", "b", pick(tr, 0, 10*time.Millisecond))
	tr.CreateTopic("flights", trialPartitions, 3)
	tr.started = tr.Now()

	for i := range 3 {
		l := trialLoad{acks: pick(tr, stage.AcksAll, stage.AcksLeader), rate: pick(tr, 10, 20, 50)}
		opt := stage.LoadOptions{Rate: l.rate, Rack: pick(tr, "", "a")}
		if i == 0 {
			l.partitions = []stage.Partition{partition(0), partition(1), partition(2)}
			l.Load = tr.StartTopicLoad("flights", l.acks, opt)
		} else {
			l.partitions = []stage.Partition{partition(tr.Rand().N(trialPartitions))}
			l.Load = tr.StartLoad(l.partitions[0], l.acks, opt)
		}
		tr.loads = append(tr.loads, l)
	}
	return tr
}

func pick[T any](tr *trial, choices ...T) T { return choices[tr.Rand().N(len(choices))] }

// deploy starts a new version of a group, with a handle of its own.
func (tr *trial) deploy(name string) {
	if old := tr.groups[name]; len(old) > 0 {
		old[len(old)-1].Kill(len(old))
	}
	g := tr.NewGroup(name, "flights", stage.GroupOptions{ProcessingTime: pick(tr, 0, 9*time.Millisecond)})
	tr.groups[name] = append(tr.groups[name], g)
	g.Start(len(tr.groups[name]))
}

// injectFaults calls wait after each fault.
func (tr *trial) injectFaults(wait func(time.Duration)) {
	wait(500 * time.Millisecond)
	for range 4 {
		b := stage.BrokerID(1 + tr.Rand().N(tr.brokers))
		cutRacks := func(stage.BrokerID) { tr.CutRacks("a", "b") }
		pick(tr, tr.KillProcess, tr.PowerOff, tr.Wipe, tr.Shutdown, tr.Cut, cutRacks, tr.StallReplication, tr.repair)(b)
		wait(pick(tr, time.Millisecond, 300*time.Millisecond, 1200*time.Millisecond))
	}
	if pick(tr, true, false) {
		tr.repair(0)
	}
}

func (tr *trial) repair(stage.BrokerID) {
	tr.Heal()
	for b := range stage.BrokerID(tr.brokers) {
		tr.Start(b + 1)
	}
}

// isServed reports whether a partition has a leader that answers consumers.
func (tr *trial) isServed(p stage.Partition) bool {
	leader := tr.Leader(p)
	if leader == 0 {
		return false
	}
	_, err := tr.Service(leader).PartitionState(p)
	return err == nil
}

// readLogs counts the values that a consumer reads, and finds those that it may read later.
func (tr *trial) readLogs(p stage.Partition) (read map[string]int, held []string) {
	read = map[string]int{}
	if tr.isServed(p) {
		look, _ := tr.Service(tr.Leader(p)).PartitionState(p)
		held = tr.Held(tr.Leader(p), p)
		for _, value := range held[:look.HighWatermark] {
			read[value]++
		}
		return read, held
	}

	for b := range stage.BrokerID(tr.brokers) {
		held = append(held, tr.Held(b+1, p)...)
	}
	return read, held
}

// countReport computes the report of a load that was stopped at the given time.
func (tr *trial) countReport(l trialLoad, stopped time.Duration) (want stage.Report) {
	history := l.History()
	slices.SortFunc(history, func(a, b stage.Outcome) int { return a.Number - b.Number })
	period := time.Second / time.Duration(l.rate)

	createdInTime := 0
	for _, o := range history {
		if o.IsAcknowledged {
			want.Latencies = append(want.Latencies, o.Answered-o.Created)
		} else {
			assert.GreaterOrEqual(tr.t, o.Answered-o.Created, 2*time.Second)
		}
		if o.Created <= stopped {
			assert.Equal(tr.t, history[0].Created+time.Duration(createdInTime)*period, o.Created)
			createdInTime++
		}
	}
	assert.InDelta(tr.t, float64((stopped-tr.started)/period), createdInTime, 1, "records have no outcome")

	for _, p := range l.partitions {
		tr.countPartition(&want, p, stopped,
			slices.DeleteFunc(slices.Clone(history), func(o stage.Outcome) bool { return o.Partition != p }))
	}
	return want
}

func (tr *trial) countPartition(
	want *stage.Report, p stage.Partition, stopped time.Duration, history []stage.Outcome,
) {
	read, held := tr.readLogs(p)
	neverResumed := !history[len(history)-1].IsAcknowledged

	lastAck := tr.started
	for _, o := range history {
		value := fmt.Sprint("#", o.Number)
		switch {
		case o.IsAcknowledged:
			want.Acknowledged++
			want.LongestGap, lastAck = max(want.LongestGap, o.Answered-lastAck), o.Answered
			if !slices.Contains(held, value) {
				want.Lost++
			} else if read[value] == 0 {
				want.Unavailable++
			}
		case neverResumed && o.Created > stopped:
			continue
		default:
			want.Refused++
			want.RefusedButStored += min(1, read[value])
		}
		if read[value] > 1 {
			want.Doubled++
		}
	}

	if neverResumed {
		want.NeverResumed, want.LongestGap = true, max(want.LongestGap, stopped-lastAck)
	}
}

func trialSeeds(few, many int) int {
	if testmode.Exhaustive {
		return many
	}
	return few
}

func TestReportsEqualACountInAnyOrderOfStop(t *testing.T) {
	var all []stage.Report
	for seed := 1; seed <= trialSeeds(2, 120); seed++ {
		var inOrder [3]stage.Report
		for _, order := range [][]int{{0, 1, 2}, {1, 2, 0}, {2, 1, 0}} {
			tr := startTrial(t, seed)
			tr.injectFaults(tr.Advance)

			// The logs are counted when the first report is new, since later a lease may expire.
			first, stopped := tr.loads[order[0]], tr.Now()
			got := first.Stop()
			want := tr.countReport(first, stopped)
			want.Seed, want.Acks = seed, first.acks
			require.Equal(t, want, got, "seed %d, load %d", seed, order[0])

			var reports [3]stage.Report
			for _, i := range order {
				reports[i] = tr.loads[i].Stop()
				if order[0] == 2 && tr.isServed(partition(i)) {
					tr.Read(partition(i)) // a look between two calls changes nothing
				}
			}
			if order[0] == 0 {
				inOrder = reports
			}
			require.Equal(t, inOrder, reports, "seed %d, order %v", seed, order)

			want.Acks = stage.AcksAll // so that Summarize adds them all up
			all = append(all, want)
		}
	}

	if sum := stage.Summarize(all); testmode.Exhaustive {
		assert.Positive(t, min(sum.Refused, sum.Lost, sum.Doubled, sum.Unavailable,
			sum.RefusedButStored, sum.NeverResumed), "the faults must cause every outcome: %v", sum)
	}
}

// lookAtLogs notes what consumers can see at this moment.
func (tr *trial) lookAtLogs() {
	groups := stage.Partition{Topic: coordinator.GroupsTopic}
	for _, p := range []stage.Partition{groups, partition(0), partition(1), partition(2)} {
		if !tr.isServed(p) {
			continue
		}
		leader := tr.Service(tr.Leader(p))
		look, _ := leader.PartitionState(p)
		if !look.Settled || look.HighWatermark == tr.highWatermarks[p] {
			continue
		}

		tr.highWatermarks[p] = look.HighWatermark
		if p == groups {
			clear(tr.commits)
			for r, err := range leader.LocalRecords(p) {
				require.NoError(tr.t, err)
				if c, ok := coordinator.StoredCommitOf(r); ok && r.Offset < look.HighWatermark {
					tr.commits[fmt.Sprint(c.Group, c.Partition)] = c.Offset
				}
			}
		}
	}
}

// checkLags lets time pass. It asks for the lags only at the end, so that they cannot depend on
// what an earlier call has seen.
func (tr *trial) checkLags(d time.Duration) {
	end := tr.Now() + d
	tr.Until(func() bool {
		tr.lookAtLogs()
		return tr.Now() >= end
	})

	for _, name := range slices.Sorted(maps.Keys(tr.groups)) {
		total := 0.0
		for id := range trialPartitions {
			p := partition(id)
			want := max(0, tr.highWatermarks[p]-tr.commits[fmt.Sprint(name, p)])
			tr.hasOutageLag = tr.hasOutageLag || want > 0 && !tr.isServed(p)
			for handle, g := range tr.groups[name] {
				require.Equal(tr.t, float64(want), g.Lag(p), "%s, handle %d, %v at %v", name, handle, p, tr.Now())
			}
			total += float64(want)
		}
		require.Equal(tr.t, total, tr.groups[name][0].TotalLag())
	}
}

func TestLagsEqualACount(t *testing.T) {
	hasOutageLag := false
	for seed := 1; seed <= trialSeeds(1, 40); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			tr := startTrial(t, seed)
			tr.deploy("billing")
			tr.injectFaults(func(d time.Duration) {
				tr.checkLags(d)
				tr.deploy(pick(tr, "billing", "audit", "search"))
			})
			tr.checkLags(time.Second)
			hasOutageLag = cmp.Or(hasOutageLag, tr.hasOutageLag)
		})
	}
	assert.True(t, hasOutageLag || !testmode.Exhaustive, "no lag was checked during an outage")
}

func TestDelaysEqualACount(t *testing.T) {
	for seed := 1; seed <= trialSeeds(1, 20); seed++ {
		tr := startTrial(t, seed)
		tr.deploy("billing")
		tr.deploy("audit")

		// A timer of the test's own notes when each value first shows up in Processed.
		processedAt, seen := map[string]time.Duration{}, map[int]int{}
		tr.AfterEachMillisecond(func() {
			for i, g := range tr.groups["billing"] {
				values := g.Processed(i + 1)
				for _, value := range values[seen[i]:] {
					processedAt[value] = cmp.Or(processedAt[value], tr.Now())
				}
				seen[i] = len(values)
			}
		})
		tr.injectFaults(func(d time.Duration) {
			tr.Advance(d)
			tr.deploy("billing")
		})

		var history []stage.Outcome
		for _, l := range tr.loads {
			l.Stop()
			history = append(history, l.History()...)
		}
		history = slices.DeleteFunc(history, func(o stage.Outcome) bool { return !o.IsAcknowledged })
		slices.SortFunc(history, func(a, b stage.Outcome) int { return a.Number - b.Number })

		delays := tr.groups["billing"][0].Delays()
		tr.Advance(5 * time.Second) // what Delays has given up on must not be processed after all

		require.Len(t, delays, len(history), "seed %d", seed)
		for i, o := range history {
			if at, ok := processedAt[fmt.Sprint("#", o.Number)]; ok {
				require.InDelta(t, at-o.Created, delays[i], float64(time.Millisecond), "seed %d, %+v", seed, o)
			} else {
				require.Equal(t, stage.Forever, delays[i], "seed %d, %+v", seed, o)
			}
		}
	}
}
