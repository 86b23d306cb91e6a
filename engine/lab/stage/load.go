package stage

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"logbook/engine/service"
)

const (
	maxLoadRate  = 10_000 // records a second
	minLoadBatch = 500    // the lowest limit on the records in a batch
)

// LoadOptions configure a Load.
type LoadOptions struct {
	// Rate is the number of records a second, for all partitions together, at most 10,000.
	// The default is 50.
	Rate int
	// DeliveryTimeout is the age at which a record is no longer retried, and the longest wait for a
	// response, like delivery.timeout.ms. It is at most an hour. The default is 2 s, or 2 minutes with
	// Options.KafkaTimeouts.
	DeliveryTimeout time.Duration
	// Rack, if set, is where the producer runs, so the delays and cuts between racks apply to its
	// requests. By default, it is near every broker and reaches them all.
	Rack string
}

// Load is a producer that creates records at a steady rate while the cluster runs. For each
// partition, it sends those that are waiting as one batch to the current leader, with one request
// in flight, and retries 100 ms after an error. It is not idempotent, so a retry can store a record
// twice.
type Load struct {
	stage      *Stage
	acks       Acks
	opt        LoadOptions
	batchLimit int
	writers    []*writer // one for each partition

	ticks     int // the number of times that a record was due
	isTicking bool
	isStopped bool
	report    *Report // once a call of Stop, on any load, has found the result
}

// StartLoad starts a steady load on a partition. Its values are #1, #2 and so on, and are unique
// among the loads of a stage. It panics if an option is invalid.
func (s *Stage) StartLoad(p Partition, acks Acks, opt LoadOptions) *Load {
	s.checkLoad(p, acks, opt)
	return s.startLoad([]Partition{p}, acks, opt)
}

// StartTopicLoad is [Stage.StartLoad] for a whole topic. The records go to its partitions in turn.
func (s *Stage) StartTopicLoad(topic string, acks Acks, opt LoadOptions) *Load {
	s.checkLoad(Partition{Topic: topic}, acks, opt)
	return s.startLoad(s.partitions(topic), acks, opt)
}

func (s *Stage) checkLoad(p Partition, acks Acks, opt LoadOptions) {
	if opt.Rate < 0 || opt.Rate > maxLoadRate {
		panic(fmt.Sprintf("stage: LoadOptions.Rate is %d; use 1 to %d", opt.Rate, maxLoadRate))
	}
	if d := opt.DeliveryTimeout; d != 0 && d < time.Millisecond || d > time.Hour {
		panic(fmt.Sprintf("stage: LoadOptions.DeliveryTimeout is %v; "+
			"use 1ms to 1h, such as 2 * time.Second", d))
	}
	if acks != AcksAll && acks != AcksLeader {
		panic(fmt.Sprintf("stage: a load cannot use the acks value %d; "+
			"use stage.AcksAll, or stage.AcksLeader for acks=1", int(acks)))
	}
	if problem := s.describeUnknown(p); problem != "" {
		panic("stage: cannot start a load: " + problem)
	}
	if service.IsInternal(p.Topic) {
		panic(fmt.Sprintf("stage: cannot start a load on the internal topic %q; create a topic for it", p.Topic))
	}
	if opt.Rack != "" {
		s.InRack(opt.Rack) // panics if there is no such rack
	}
}

func (s *Stage) startLoad(partitions []Partition, acks Acks, opt LoadOptions) *Load {
	s.resumeLoads()

	opt.Rate = cmp.Or(opt.Rate, 50)
	opt.DeliveryTimeout = cmp.Or(opt.DeliveryTimeout, s.timeouts.delivery)
	l := &Load{stage: s, acks: acks, opt: opt, isTicking: true}
	l.batchLimit = s.chooseBatchLimit(opt.Rate / len(partitions))
	for _, p := range partitions {
		l.writers = append(l.writers, &writer{load: l, partition: p, lastAck: s.Now()})
	}
	s.loads = append(s.loads, l)

	if s.chance.stage == nil {
		l.tick()
	} else { // or a fault after a round wait would never meet a request in flight
		s.after(roundForPrinting(s.chance.stage.N(l.period())), l.tick)
	}
	return l
}

// chooseBatchLimit lets a batch hold a second's records, so that a load keeps up over a slow
// network. The default stage keeps its small batches where they suffice, since saved notebooks show
// its runs.
func (s *Stage) chooseBatchLimit(rate int) int {
	roundTrip := 4 * s.opt.Latency // to the leader, to its followers, and back
	if s.opt.Seed == 0 && len(s.opt.Racks) == 0 && float64(rate)*roundTrip.Seconds() <= minLoadBatch {
		return minLoadBatch
	}
	return max(minLoadBatch, rate)
}

func (l *Load) period() time.Duration { return time.Second / time.Duration(l.opt.Rate) }

// tick creates a record for the next partition.
func (l *Load) tick() {
	l.isTicking = slices.ContainsFunc(l.writers, func(w *writer) bool { return w.phase < settling })
	if !l.isTicking {
		return
	}

	if w := l.writers[l.ticks%len(l.writers)]; w.phase == writing {
		w.createRecord()
	}
	l.ticks++
	l.stage.after(l.period(), l.tick)
}

// Stop ends the load, and reports what became of its records. Later calls return the same report.
//
// It first runs the cluster until the result is known. A partition that is in an outage gets
// records until writes resume, so that the gap is whole. If they have not resumed once the brokers'
// timeouts have long passed, the report has NeverResumed, and covers only the time up to this call.
//
// Loads that are stopped one after another all end at the time of the first call, so their order
// does not matter. Those that are not stopped go on when the caller next runs or changes the
// cluster.
func (l *Load) Stop() Report {
	if s := l.stage; !l.isStopped {
		s.pauseLoads()
		for l.report == nil {
			s.step(s.now.Add(s.recoveryLimit()))
		}
		l.isStopped = true
	}

	report := *l.report
	report.Latencies = slices.Clone(report.Latencies)
	return report
}

// pauseLoads begins to end every load, since the caller may be about to stop them all. From then
// on, the run does not depend on which of them it asks for a report.
func (s *Stage) pauseLoads() {
	if s.areLoadsPaused {
		return
	}

	s.areLoadsPaused = true
	for _, l := range s.loads {
		if !l.isStopped {
			for _, w := range l.writers {
				w.beginStop()
			}
		}
	}
	s.collectReports()
}

// collectReports makes the report of each paused load as soon as its result is known.
func (s *Stage) collectReports() {
	for _, l := range s.loads {
		if l.report != nil {
			continue
		}

		hasEnded := true
		for _, w := range l.writers {
			w.continueStop()
			hasEnded = hasEnded && w.phase == ended
		}
		if hasEnded {
			l.report = l.newReport()
		}
	}
}

// resumeLoads undoes pauseLoads for the loads that the caller has not stopped. Every method that
// injects or repairs a fault, or is meant to let time pass, calls it.
func (s *Stage) resumeLoads() {
	if !s.areLoadsPaused {
		return
	}

	s.areLoadsPaused = false
	for _, l := range s.loads {
		if l.isStopped {
			continue
		}

		l.report = nil
		for _, w := range l.writers {
			w.cancelStop()
		}
		if !l.isTicking {
			l.tick()
		}
	}
}

func (l *Load) newReport() *Report {
	report := &Report{Seed: l.stage.opt.Seed, Acks: l.acks}
	var acknowledged []loadRecord
	for _, w := range l.writers {
		report.add(w.count())
		report.LongestGap = max(report.LongestGap, w.longestGap)
		if w.isStalled() {
			report.NeverResumed = true
			report.LongestGap = max(report.LongestGap, w.stopCalled-w.lastAck)
		}
		acknowledged = append(acknowledged, w.acknowledged...)
	}

	sortRecords(acknowledged)
	for _, r := range acknowledged {
		report.Latencies = append(report.Latencies, r.answered-r.created)
	}
	return report
}
