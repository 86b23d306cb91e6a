package playground

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/fault"
	"logbook/engine/internal/teaching/animation"
	"logbook/engine/lab/stage"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// Labels shown in the playground UI to explain why a broker is down or why a record disappeared from a replica.
const (
	killed     = "killed"
	poweredOff = "power lost"
	wiped      = "disk wiped"
	truncated  = "truncated"
	logMissing = "log missing"
)

// sample appends a snapshot of the cluster to the recording if anything has changed. Setting reread forces it to read
// every replica's log again, even if the log end offset is unchanged.
//
// Sampling must have no side effects on the cluster, so that a run behaves the same without it. Slices must be copied
// before they are changed, because earlier snapshots share them.
func (s *Session) sample(reread bool) {
	if s.app != nil {
		frame := animation.Frame{Controller: s.sampleController()}
		s.app.sample(&frame)
		frame.Verdict = s.sampleVerdict()
		s.addFrame(frame)
		return
	}
	s.sampleMessages()
	frame := animation.Frame{Settings: s.sampleSettings()}
	s.unsynced = s.unsynced || frame.Settings[flushMessages] == neverFlush
	frame.Controller = s.sampleController()
	for i := range s.brokers {
		s.sampleBroker(i+1, reread)
	}
	if s.hasLeader() {
		frame.Leader = s.leader
		s.consume()
		s.checkDivergence()
	}
	for _, w := range s.writes {
		s.trackWrite(w, frame.Leader != 0)
		frame.Writes = append(frame.Writes, w.Write)
	}
	required, _ := strconv.Atoi(frame.Settings[minISR]) // one of settingValues
	frame.Stall = s.trackStall(s.findStall(partition, frame.Leader, s.brokers[s.leader-1].ISR, required))
	frame.Verdict = s.sampleVerdict()
	frame.Consumed = s.consumed
	s.addFrame(frame)
}

// hasLeader reports whether the leader of the newest epoch is running and still leads.
func (s *Session) hasLeader() bool {
	b := s.brokers[s.leader-1]
	return b.Role == string(replica.Leader) && b.Epoch == s.epoch
}

// addFrame completes a frame with the brokers and the time, and records it unless it repeats the last one.
func (s *Session) addFrame(frame animation.Frame) {
	frame.At, frame.Brokers = s.Recording.End, slices.Clone(s.brokers)
	s.Recording.Frames = appendIfChanged(s.Recording.Frames, frame)
}

// appendIfChanged appends a frame unless it differs from the last one only in its time.
func appendIfChanged(frames []animation.Frame, frame animation.Frame) []animation.Frame {
	if len(frames) > 0 {
		last := frames[len(frames)-1]
		last.At = frame.At
		if reflect.DeepEqual(frame, last) {
			return frames
		}
	}
	return append(frames, frame)
}

// sampleSettings returns the newest topic settings that any broker has applied.
func (s *Session) sampleSettings() map[string]string {
	s.changes = slices.DeleteFunc(s.changes, func(c *stage.Change) bool {
		if c.Err != nil {
			s.logEvent("doubt", "The request to change a setting fails: %s", s.explainAdminError(c.Err))
		}
		return c.Done
	})
	var newest *metadata.Topic
	for id := range stage.BrokerID(len(s.brokers)) {
		if t := s.stage.Service(id + 1).Image().Topic(partition.Topic); t != nil && (newest == nil || t.Version > newest.Version) {
			newest = t
		}
	}
	if newest == nil { // no broker knows the topic, because every disk was wiped
		return s.lastFrame().Settings
	}
	settings := map[string]string{}
	for name, values := range settingValues {
		settings[name] = cmp.Or(newest.Settings[name], values[0])
	}
	if len(s.Recording.Frames) > 0 && maps.Equal(settings, s.lastFrame().Settings) {
		return s.lastFrame().Settings
	}
	return settings
}

func (s *Session) sampleBroker(id int, reread bool) {
	b := &s.brokers[id-1]
	if b.Replica = id <= s.Scenario.replicas; !b.Replica {
		return
	}
	var status replica.Status
	if b.Down == "" {
		for p, st := range s.stage.Service(stage.BrokerID(id)).Replicas() {
			if p == partition {
				status = st
			}
		}
	}
	if status.Role != "" {
		delete(s.logless, id)
	}
	old, a := *b, status.Assignment
	b.Role, b.Leader, b.Epoch, b.HighWatermark = string(status.Role), int(a.Leader), a.LeaderEpoch, int(status.HighWatermark)
	b.Problem = s.describeProblem(id, status)
	b.ISR, b.Eligible = toInts(a.ISR), toInts(a.Eligible)
	mayHaveSynced := b.Unsynced > 0 && (s.now%1000 == 0 || b.Role != old.Role || b.Epoch != old.Epoch)
	if reread || b.Role != "" && (int(status.LogEndOffset) != len(b.Log) || mayHaveSynced) {
		s.sampleLog(id)
	}
	switch {
	case status.Role != replica.Leader:
	case b.Epoch > s.epoch:
		s.epoch, s.leader, s.unclean = b.Epoch, id, a.UncleanEpoch
		how := ""
		if s.unclean == s.epoch {
			how = " by an unclean election"
		}
		s.logEvent("leads", "Broker %d becomes leader in epoch %d%s, with ISR %v", id, b.Epoch, how, b.ISR)
	case old.Role == b.Role && !slices.Equal(old.ISR, b.ISR):
		s.logEvent("leads", "The ISR changes from %v to %v", old.ISR, b.ISR)
	}
}

// describeProblem returns a few words on what keeps a running broker's replica from working, or "".
func (s *Session) describeProblem(id int, status replica.Status) string {
	switch {
	case s.brokers[id-1].Down != "":
		return ""
	case fault.Is[*node.MissingReplicaError](s.stage.Service(stage.BrokerID(id)).Problem(partition)):
		return logMissing
	case fault.Is[*replica.CommittedError](status.Problem):
		return "paused: the leader lacks committed records"
	case status.Problem != nil && status.Role == replica.Follower:
		return "paused: cannot copy the leader"
	}
	return ""
}

func (s *Session) sampleLog(id int) {
	b, broker := &s.brokers[id-1], stage.BrokerID(id)
	var log []animation.Record
	if values := s.stage.Held(broker, partition); len(values) > 0 {
		// The playground writes one record per batch, so the i-th batch holds the i-th record.
		batches := s.stage.Sums(broker, partition)
		for i, value := range values {
			log = append(log, animation.Record{Value: value, Epoch: batches[i].LeaderEpoch})
		}
	}
	var removed []animation.Record
	var names []string
	for _, r := range slices.Concat(b.Removed, b.Log) {
		if offsetOf(log, r.Value) >= 0 {
			continue
		}
		if r.Cause == "" {
			r.Cause, names = cmp.Or(b.Down, truncated), append(names, r.Value)
		}
		removed = append(removed, r)
	}
	if len(names) > 0 && b.Down == "" {
		s.logEvent("cut", "Broker %d truncates its log to offset %d, removing %s", id, len(b.Log)-len(names), strings.Join(names, ", "))
	} else if len(names) > 0 {
		s.logEvent("cut", "Gone from broker %d (%s): %s", id, b.Down, strings.Join(names, ", "))
	}
	b.Log, b.Removed = log, removed
	if s.unsynced {
		b.Unsynced = max(0, len(log)-len(s.stage.Fsynced(broker, partition)))
	}
}

func toInts(ids []stage.BrokerID) (ints []int) {
	for _, id := range ids {
		ints = append(ints, int(id))
	}
	return ints
}
