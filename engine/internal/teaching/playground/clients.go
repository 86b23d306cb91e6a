package playground

import (
	"fmt"
	"slices"
	"strings"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// The states of a produce request, as the page shows them.
const (
	pending      = "pending"
	sent         = "sent"   // the request used acks=0, so no response will come
	failed       = "failed" // the producer got an error or lost its connection; the record may still be committed
	acknowledged = "acknowledged"
	committed    = "committed" // the record is below a leader's high watermark
	lost         = "lost"      // the record was acknowledged or committed, but is now missing from the newest leader or from all disks
)

// producer is the producer's name in a ClientMessage.
const producer = "producer"

// write tracks a produce request. The producer retries only when a script tells it to.
type write struct {
	animation.Write
	firstBroker, broker int // where the first and the latest attempt went
	response            *stage.Write
	failed, committed   bool
	metFault            bool  // a fault came while the producer was waiting
	epoch               int32 // the receiving broker's leader epoch when the request was sent
	withheldFrom        []int // the followers whose message with the record the user dropped or held
}

func (s *Session) produce(broker int, acks string) {
	w := &write{Value: string(valueNames[len(s.writes)]), Acks: acks, firstBroker: broker}
	s.send(w, broker)
	s.writes = append(s.writes, w)
}

func (s *Session) resend(broker int) {
	w := s.writes[len(s.writes)-1]
	w.failed, w.Error, w.Attempts = false, "", max(w.Attempts, 1)+1
	s.send(w, broker)
}

func (s *Session) send(w *write, broker int) {
	w.broker, w.epoch = broker, s.brokers[broker-1].Epoch
	mode := stage.AcksLeader
	if w.Acks == "all" {
		mode = stage.AcksAll
	}
	s.logEvent("write", "The producer sends %s to broker %d with acks=%s", w.Value, broker, w.Acks)
	s.logClientMessage(animation.ClientMessage{Client: producer, Broker: broker, Request: true, Class: "produce", Text: w.Value})
	w.response = s.stage.Send(stage.BrokerID(broker), partition, mode, w.Value)
	s.stage.Advance(0)
}

// logFault records a fault, which the writes that are waiting for a response then meet.
func (s *Session) logFault(format string, args ...any) {
	s.logEvent("fault", format, args...)
	for _, w := range s.writes {
		w.metFault = w.metFault || (!w.Acknowledged && !w.failed)
	}
}

func (s *Session) trackResponse(w *write) {
	switch {
	case w.Acks == "0" || w.Acknowledged || w.failed:
	case s.brokers[w.broker-1].Down != "":
		s.failWrite(w, networkException)
	case w.response.Err != nil:
		s.failWrite(w, errorName(w.response.Err))
	case w.response.Done:
		w.Acknowledged = true
		s.logEvent("acknowledged", "Broker %d acknowledges %s at offset %d", w.broker, w.Value, w.response.Offset)
		s.logClientMessage(animation.ClientMessage{Client: producer, Broker: w.broker, Class: "ack", Text: "ack " + w.Value})
	}
}

func (s *Session) failWrite(w *write, name string) {
	w.failed, w.Error = true, name
	s.logEvent("doubt", "The producer gets %s for %s from broker %d: %s", name, w.Value, w.broker, errorMeanings[name])
	s.logClientMessage(animation.ClientMessage{Client: producer, Broker: w.broker, Class: "error", Text: name})
}

func (s *Session) trackWrite(w *write, hasLeader bool) {
	s.trackResponse(w)
	stored := false
	for _, b := range s.brokers {
		offset := offsetOf(b.Log, w.Value)
		stored = stored || offset >= 0
		if !w.committed && b.Role == string(replica.Leader) && 0 <= offset && offset < b.HighWatermark {
			w.committed = true
			s.logEvent("acknowledged", "Record %s is committed: the high watermark is %d", w.Value, b.HighWatermark)
		}
	}
	missing := !stored || w.State == lost
	if hasLeader {
		missing = offsetOf(s.brokers[s.leader-1].Log, w.Value) < 0
	}
	if w.State == lost && !missing {
		s.logEvent("repair", "Record %s reappears: the new leader, broker %d, still had it", w.Value, s.leader)
	}
	switch {
	case missing && (w.Acknowledged || w.committed):
		if w.State != lost {
			s.reportLoss(w)
		}
		w.State = lost
	case w.committed:
		w.State = committed
	case w.Acknowledged:
		w.State = acknowledged
	case w.failed:
		w.State = failed
	case w.Acks == "0":
		w.State = sent
	default:
		w.State = pending
	}
}

func (s *Session) explainLoss(w *write, hasLeader bool) string {
	promise := "committed"
	if w.Acknowledged {
		promise = "acknowledged with acks=" + w.Acks
	}
	removed, cause := s.brokers[s.leader-1].Removed, ""
	if i := offsetOf(removed, w.Value); i >= 0 {
		cause = removed[i].Cause
	}
	reason := fmt.Sprintf("broker %d ", s.leader)
	switch {
	case !hasLeader:
		var fates []string
		for id, b := range s.brokers {
			if i := offsetOf(b.Removed, w.Value); i >= 0 {
				fates = append(fates, fmt.Sprintf("broker %d: %s", id+1, b.Removed[i].Cause))
			}
		}
		reason = "no disk has a copy left (" + strings.Join(fates, "; ") + ")"
	case cause == truncated:
		reason += "truncated it and then became leader"
	case cause == poweredOff:
		reason += "lost power before an fsync and then became leader without it"
	case cause == wiped:
		reason += "became leader after its disk was wiped"
	case s.unclean > w.epoch:
		reason += "never had it, and won an unclean election"
	default:
		reason += "became leader before it had fetched the record"
	}
	return fmt.Sprintf("Record %s was %s and is lost: %s.", w.Value, promise, reason)
}

// consume makes the simulated consumer fetch, if the leader epoch or the high watermark has changed. The consumer
// always rereads the log from the start and skips records that it has seen, so truncation needs no special handling.
func (s *Session) consume() {
	position := [2]int{int(s.epoch), s.brokers[s.leader-1].HighWatermark}
	if position == s.readAt {
		return
	}
	request := service.Fetch{Partitions: []service.FetchPartition{{Partition: partition, MaxBytes: 1 << 20}}}
	s.stage.Service(stage.BrokerID(s.leader)).Fetch(request, func(response []service.Fetched) {
		if response[0].Err != nil {
			return // the fetch failed; the consumer tries again on the next simulation tick
		}
		s.readAt = position
		seen := len(s.consumed)
		for r, err := range response[0].Records(0) {
			if err == nil && !slices.Contains(s.consumed, string(r.Value)) {
				s.consumed = append(s.consumed, string(r.Value))
			}
		}
		if values := s.consumed[seen:]; len(values) > 0 {
			s.logClientMessage(animation.ClientMessage{Client: "consumer", Broker: s.leader, Class: "read", Text: strings.Join(values, " ")})
		}
	})
}
