package stage

import (
	"time"

	"logbook/engine/internal/teaching/simclient"
)

// groupValue is a record's value, as one consumer group sees it.
type groupValue struct{ group, value string }

// noteProcessed keeps the time at which any consumer of a group first processed each value.
func (s *Stage) noteProcessed(group string, e simclient.Event) {
	if e.Kind != simclient.Processed {
		return
	}

	key := groupValue{group, e.Records[0].Value}
	if _, isRepeated := s.processedAt[key]; !isRepeated {
		s.processedAt[key] = s.Now()
		delete(s.unprocessed, key)
	}
}

// Delays returns the time from the creation of each record until the group first processed it. It
// covers the records of the group's topic that loads have had acknowledged so far, in their order.
//
// Like [Stage.Read], it first runs the cluster, for as long as the group is still working through
// those records. One that it does not reach, such as a lost one, has the delay [Forever].
func (g *Group) Delays() Durations {
	s, name, topic := g.stage(), g.client().Name(), g.client().Topic()

	var records []loadRecord
	for _, l := range s.loads {
		for _, w := range l.writers {
			if w.partition.Topic == topic {
				records = append(records, w.acknowledged...)
			}
		}
	}
	sortRecords(records)
	if len(records) == 0 && !s.polling {
		s.warn("Delays is empty because no load has written to topic %q; see StartTopicLoad", topic)
	}

	if !s.polling {
		g.awaitProcessing(records)
	}

	var delays Durations
	for _, r := range records {
		delay := Forever
		if at, ok := s.processedAt[groupValue{name, r.value()}]; ok {
			delay = at - r.created
		}
		delays = append(delays, delay)
	}
	return delays
}

// awaitProcessing runs the cluster until the group has processed the records, or has processed none
// of them for longer than a recovery and a rebalance take.
func (g *Group) awaitProcessing(records []loadRecord) {
	const checkEvery = 100 * time.Millisecond

	s, opt := g.stage(), g.client().Options()
	s.unprocessed = map[groupValue]bool{}
	for _, r := range records {
		key := groupValue{g.client().Name(), r.value()}
		if _, ok := s.processedAt[key]; !ok {
			s.unprocessed[key] = true
		}
	}

	patience := s.recoveryLimit() + opt.SessionTimeout + opt.ProcessingTime
	before := len(s.unprocessed)
	for idle := time.Duration(0); idle < patience && len(s.unprocessed) > 0; idle += checkEvery {
		if len(s.unprocessed) < before {
			idle, before = 0, len(s.unprocessed)
		}
		s.advance(checkEvery)
	}
}
