package stage

import (
	"slices"
	"strconv"
	"time"

	"logbook/engine/record"
	"logbook/engine/service"
)

const loadRetryBackoff = 100 * time.Millisecond // retry.backoff.ms

// writer is the part of a Load that writes to one partition.
type writer struct {
	load      *Load
	partition Partition

	waiting  []loadRecord // oldest first; includes the batch in flight
	busy     bool         // a request is in flight, or a retry is scheduled
	failing  bool         // an attempt has failed since the last acknowledgment
	refusing bool         // a record has been refused since the last acknowledgment

	acknowledged, refused []loadRecord
	lastAck               time.Duration // at first, the start of the load
	longestGap            time.Duration

	phase              writerPhase
	stopCalled         time.Duration
	acknowledgedAtStop int
	deadline           time.Duration // of the wait for writes to resume, and then of settling
}

// writerPhase is how far a writer has come toward its result.
type writerPhase int

const (
	writing  writerPhase = iota
	draining             // it creates no records, and sends those that are waiting
	settling             // it waits for the leader to commit its log
	ended
)

type loadRecord struct {
	number            int
	created, answered time.Duration
	offset            int64 // once it is acknowledged
}

func (r loadRecord) value() string { return "#" + strconv.Itoa(r.number) }

func sortRecords(records []loadRecord) {
	slices.SortFunc(records, func(a, b loadRecord) int { return a.number - b.number })
}

func (w *writer) createRecord() {
	s := w.load.stage
	s.loaded++
	w.waiting = append(w.waiting, loadRecord{number: s.loaded, created: s.Now()})
	if !w.busy {
		w.sendBatch()
	}
}

// sendBatch gives up on the records that are too old, and sends the others once.
func (w *writer) sendBatch() {
	l, s := w.load, w.load.stage
	for len(w.waiting) > 0 && s.Now()-w.waiting[0].created >= l.opt.DeliveryTimeout {
		w.waiting[0].answered = s.Now()
		w.refused = append(w.refused, w.waiting[0])
		w.waiting, w.refusing = w.waiting[1:], true
	}
	w.busy = len(w.waiting) > 0
	if !w.busy {
		return
	}

	isAnswered := false // by a response, a broken connection or the timeout, whichever comes first
	fail := func() {
		if !isAnswered {
			isAnswered, w.failing = true, true
			s.after(loadRetryBackoff, w.sendBatch)
		}
	}

	leader := s.leaderStatus(w.partition).Leader
	if leader == 0 {
		fail()
		return
	}

	batch := w.waiting[:min(len(w.waiting), l.batchLimit)]
	s.after(min(l.opt.DeliveryTimeout, s.timeouts.request), fail)
	w.produce(leader, batch, fail, func(stored service.Produced, err error) {
		if err != nil {
			fail()
		} else if !isAnswered {
			isAnswered = true
			w.acknowledge(len(batch), stored.BaseOffset)
		}
	})
}

// produce sends one request over the clients' network.
func (w *writer) produce(
	to BrokerID, batch []loadRecord, onLost func(), respond func(service.Produced, error),
) {
	l := w.load
	l.stage.roundTripFrom(l.opt.Rack, to, onLost, func(broker *service.Service, back func(func())) {
		records := make([]record.Record, len(batch))
		for i, r := range batch {
			records[i].Value = []byte(r.value())
		}

		request := service.Produce{Topic: w.partition.Topic, Partition: w.partition.ID, Acks: &l.acks}
		var err error
		if request.Batch, err = broker.Encode(request, records); err != nil {
			back(func() { respond(service.Produced{}, err) })
			return
		}
		broker.Produce(request, func(stored service.Produced, err error) {
			back(func() { respond(stored, err) })
		})
	})
}

// acknowledge handles the success of the first n waiting records.
func (w *writer) acknowledge(n int, baseOffset int64) {
	now := w.load.stage.Now()
	for i, r := range w.waiting[:n] {
		r.offset, r.answered = baseOffset+int64(i), now
		w.acknowledged = append(w.acknowledged, r)
	}
	w.waiting, w.failing, w.refusing = w.waiting[n:], false, false

	w.longestGap = max(w.longestGap, now-w.lastAck)
	w.lastAck = now
	w.sendBatch()
}

// recoveryLimit allows for an election, and for a lagging follower to leave the ISR.
func (s *Stage) recoveryLimit() time.Duration {
	return min(s.electionLimit()+2*s.opt.LagTimeout, runLimit)
}

func (w *writer) beginStop() {
	s := w.load.stage
	w.stopCalled, w.acknowledgedAtStop = s.Now(), len(w.acknowledged)
	w.deadline = s.Now() + s.recoveryLimit()
}

// isStalled reports whether a writer that is being stopped may be in an outage. One acknowledgment
// does not rule that out, since it may have been on its way when the leader failed.
func (w *writer) isStalled() bool {
	if len(w.acknowledged) == w.acknowledgedAtStop {
		return w.busy || w.refusing
	}
	return w.failing && w.refusing
}

// continueStop moves on to the next phases, as far as the state of the cluster allows.
func (w *writer) continueStop() {
	s := w.load.stage
	if w.phase < settling {
		switch {
		case w.isStalled() && s.Now() < w.deadline:
			w.phase = writing
		case w.busy:
			w.phase = draining
		case w.isStalled():
			w.phase = ended
		default:
			w.phase, w.deadline = settling, s.Now()+s.recoveryLimit()
		}
	}

	p := w.partition
	if w.phase == settling && (s.isSettled(p) || !s.canElect(p) || s.Now() >= w.deadline) {
		w.phase = ended
	}
}

// cancelStop makes the writer go on. The time for which it had nothing to write is no gap.
func (w *writer) cancelStop() {
	if w.phase >= settling && !w.isStalled() {
		w.lastAck = w.load.stage.Now()
	}
	w.phase = writing
}

// isSettled reports whether p's leader has committed its whole log. Until then, it may be an
// isolated one whose last records are about to be lost.
func (s *Stage) isSettled(p Partition) bool {
	leader := s.leaderStatus(p).Leader
	if leader == 0 {
		return false
	}
	look, err := s.Service(leader).PartitionState(p)
	return err == nil && look.Settled && look.HighWatermark == look.LogEndOffset
}

// count compares the producer's view with the logs.
func (w *writer) count() Counts {
	copies, logStart := w.load.stage.countCopies(w.partition)

	c := Counts{Acknowledged: len(w.acknowledged)}
	for _, r := range w.acknowledged {
		switch n, isStored := copies[r.value()]; {
		case n > 1:
			c.Doubled++
		case n == 1, r.offset < logStart: // retention deletes records on purpose
		case isStored:
			c.Unavailable++
		default:
			c.Lost++
		}
	}

	for _, r := range w.refused {
		if w.isStalled() && r.created > w.stopCalled {
			break
		}

		c.Refused++
		if copies[r.value()] > 0 {
			c.RefusedButStored++
		}
		if copies[r.value()] > 1 {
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
