package stage

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"logbook/engine/record"
	"logbook/engine/service"
)

const (
	maxLoadRate      = 10_000                 // records a second
	maxLoadBatch     = 500                    // records
	loadRetryBackoff = 100 * time.Millisecond // retry.backoff.ms
)

// LoadOptions configure a Load.
type LoadOptions struct {
	// Rate is the number of records a second, at most 10,000. The default is 50.
	Rate int
	// DeliveryTimeout is the age at which a record is no longer retried, and the longest wait for a
	// response, like delivery.timeout.ms. It is at most an hour. The default is 2 s.
	DeliveryTimeout time.Duration
}

// Load is a producer that creates records at a steady rate while the cluster runs. It sends those
// that are waiting as one batch to the current leader, with one request in flight, and retries
// 100 ms after an error. It is not idempotent, so a retry can store a record twice.
type Load struct {
	stage     *Stage
	partition Partition
	acks      Acks
	opt       LoadOptions

	waiting  []loadRecord // oldest first; includes the batch in flight
	busy     bool         // a request is in flight, or a retry is scheduled
	refusing bool         // a record has been refused since the last acknowledgment
	stopped  bool

	acknowledged, refused []loadRecord
	lastAck               time.Duration // at first, the start of the load
	report                Report
}

type loadRecord struct {
	value   string
	created time.Duration
	offset  int64 // once it is acknowledged
}

// StartLoad starts a steady load on a partition. Its values are #1, #2 and so on, and are unique
// among the loads of a stage. It panics if an option is invalid.
func (s *Stage) StartLoad(p Partition, acks Acks, opt LoadOptions) *Load {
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

	opt.Rate = cmp.Or(opt.Rate, 50)
	opt.DeliveryTimeout = cmp.Or(opt.DeliveryTimeout, 2*time.Second)
	l := &Load{stage: s, partition: p, acks: acks, opt: opt, lastAck: s.Now()}
	l.report = Report{Seed: s.opt.Seed, Acks: acks}
	l.createRecord()
	return l
}

func (l *Load) createRecord() {
	if l.stopped {
		return
	}

	s := l.stage
	s.loaded++
	l.waiting = append(l.waiting, loadRecord{value: fmt.Sprint("#", s.loaded), created: s.Now()})
	if !l.busy {
		l.sendBatch()
	}
	s.after(time.Second/time.Duration(l.opt.Rate), l.createRecord)
}

// sendBatch gives up on the records that are too old, and sends the others once.
func (l *Load) sendBatch() {
	s := l.stage
	for len(l.waiting) > 0 && s.Now()-l.waiting[0].created >= l.opt.DeliveryTimeout {
		l.refused = append(l.refused, l.waiting[0])
		l.waiting, l.refusing = l.waiting[1:], true
	}
	l.busy = len(l.waiting) > 0
	if !l.busy {
		return
	}

	leader := s.leaderStatus(l.partition).Leader
	if leader == 0 {
		s.after(loadRetryBackoff, l.sendBatch)
		return
	}

	batch := make([]record.Record, min(len(l.waiting), maxLoadBatch))
	for i := range batch {
		batch[i].Value = []byte(l.waiting[i].value)
	}

	isAnswered := false // by a response, a broken connection or the timeout, whichever comes first
	fail := func() {
		if !isAnswered {
			isAnswered = true
			s.after(loadRetryBackoff, l.sendBatch)
		}
	}
	respond := func(stored service.Produced, err error) {
		if err != nil {
			fail()
		} else if !isAnswered {
			isAnswered = true
			l.acknowledge(len(batch), stored.BaseOffset)
		}
	}
	s.after(l.opt.DeliveryTimeout, fail)
	l.produce(leader, batch, fail, respond)
}

// produce sends one request over the clients' network.
func (l *Load) produce(
	to BrokerID, batch []record.Record, onLost func(), respond func(service.Produced, error),
) {
	clientNetwork{l.stage}.RoundTrip(to, onLost, func(broker *service.Service, back func(func())) {
		request := service.Produce{Topic: l.partition.Topic, Partition: l.partition.ID, Acks: &l.acks}
		var err error
		if request.Batch, err = broker.Encode(request, batch); err != nil {
			back(func() { respond(service.Produced{}, err) })
			return
		}
		broker.Produce(request, func(stored service.Produced, err error) {
			back(func() { respond(stored, err) })
		})
	})
}

// acknowledge handles the success of the first n waiting records.
func (l *Load) acknowledge(n int, baseOffset int64) {
	now := l.stage.Now()
	for i, r := range l.waiting[:n] {
		r.offset = baseOffset + int64(i)
		l.acknowledged = append(l.acknowledged, r)
		l.report.Latencies = append(l.report.Latencies, now-r.created)
	}
	l.waiting, l.refusing = l.waiting[n:], false

	l.report.LongestGap = max(l.report.LongestGap, now-l.lastAck)
	l.lastAck = now
	l.sendBatch()
}

// Stop ends the load, and reports what became of its records. Later calls return the same report.
//
// It first runs the cluster until the result is known. A load that is in an outage goes on until
// writes resume, so that the gap is whole. If they have not resumed once the brokers' timeouts have
// long passed, the report has NeverResumed, and covers only the time up to this call.
func (l *Load) Stop() Report {
	if !l.stopped {
		l.finish()
		l.report.Counts = l.count()
	}

	report := l.report
	report.Latencies = slices.Clone(report.Latencies)
	return report
}

func (l *Load) finish() {
	s := l.stage
	called, acknowledged := s.Now(), len(l.acknowledged)
	isWaiting := func() bool { return len(l.acknowledged) == acknowledged && (l.busy || l.refusing) }
	for end := s.now.Add(s.recoveryLimit()); isWaiting() && s.now.Before(end); {
		s.step(end)
	}

	l.stopped = true
	for l.busy {
		s.step(s.now)
	}

	if isWaiting() {
		l.report.NeverResumed = true
		l.report.LongestGap = max(l.report.LongestGap, called-l.lastAck)
		l.refused = slices.DeleteFunc(l.refused, func(r loadRecord) bool { return r.created > called })
	} else {
		s.settle(l.partition)
	}
}

// recoveryLimit allows for an election, and for a lagging follower to leave the ISR.
func (s *Stage) recoveryLimit() time.Duration {
	return min(s.electionLimit()+2*s.opt.LagTimeout, runLimit)
}

// settle runs the cluster until p's leader has committed its whole log, if it can. Until then, the
// leader may be an isolated one whose last records are about to be lost.
func (s *Stage) settle(p Partition) {
	isSettled := func() bool {
		leader := s.leaderStatus(p).Leader
		if leader == 0 {
			return false
		}
		look, err := s.Service(leader).PartitionState(p)
		return err == nil && look.Settled && look.HighWatermark == look.LogEndOffset
	}

	for end := s.now.Add(s.recoveryLimit()); !isSettled() && s.canElect(p) && s.now.Before(end); {
		s.step(end)
	}
}

// count compares the producer's view with the logs.
func (l *Load) count() Counts {
	copies, logStart := l.stage.countCopies(l.partition)

	c := Counts{Acknowledged: len(l.acknowledged), Refused: len(l.refused)}
	for _, r := range l.acknowledged {
		switch n, isStored := copies[r.value]; {
		case n > 1:
			c.Doubled++
		case n == 1, r.offset < logStart: // retention deletes records on purpose
		case isStored:
			c.Unavailable++
		default:
			c.Lost++
		}
	}
	for _, r := range l.refused {
		if copies[r.value] > 0 {
			c.RefusedButStored++
		}
		if copies[r.value] > 1 {
			c.Doubled++
		}
	}
	return c
}

// countCopies returns how often a consumer of p would read each value, and the offset at which it
// would start. The count is 0 for a value that may yet become readable: one above the high
// watermark, or on any broker's disk while there is no leader.
func (s *Stage) countCopies(p Partition) (copies map[string]int, logStart int64) {
	copies = map[string]int{}
	status := s.leaderStatus(p)
	if status.Leader != 0 && s.checkServing(status.Leader, p) != nil {
		status.Leader = 0
	}

	for _, b := range s.brokers {
		if status.Leader != 0 && b.id != status.Leader {
			continue
		}

		log, _ := b.readLog(p) // ignore the error: a broker without this replica has no values
		if len(log.digests) > 0 {
			logStart = max(logStart, log.digests[0].BaseOffset)
		}
		for i, value := range log.values {
			if status.Leader != 0 && logStart+int64(i) < status.High {
				copies[value]++
			} else if copies[value] == 0 {
				copies[value] = 0
			}
		}
	}
	return copies, logStart
}
