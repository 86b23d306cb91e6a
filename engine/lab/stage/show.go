package stage

import (
	"fmt"
	"slices"

	"logbook/engine/lab"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// Show draws the log of each replica and the leader's high watermark. A running broker is labeled with the role that
// it believes it has. A broker that is down is drawn with the records on its disk. Records that differ from the
// leader's are marked as diverged.
func (s *Stage) Show(p service.Partition) {
	s.checkPartition(p)
	st := s.leaderStatus(p)
	var rows []lab.ReplicaRow
	for _, b := range s.brokers {
		if a, ok := b.service.Image().Assignment(p); ok && !slices.Contains(a.Replicas, b.id) {
			continue
		}
		row := lab.ReplicaRow{
			Broker: b.id, Leader: b.id == st.Leader, InSync: slices.Contains(st.ISR, b.id), Known: b.up,
			Label: s.describeRole(b, p),
		}
		log, _ := b.readLog(p) // ignore the error: a broker without this replica is drawn with an empty log
		row.Values = log.values
		for _, d := range log.digests {
			for range d.NextOffset - d.BaseOffset {
				row.Epochs = append(row.Epochs, d.LeaderEpoch)
			}
		}
		rows = append(rows, row)
	}
	high := int64(-1)
	if st.Leader != 0 {
		high = st.High
	}
	lab.ShowReplicaRows(p, rows, high)
}

func (s *Stage) describeRole(b *broker, p Partition) string {
	if !b.up {
		return "down"
	}
	var own replica.Status
	for q, st := range b.service.Replicas() {
		if q == p {
			own = st
		}
	}
	// A follower hears of a change to the ISR after its leader.
	leader, isr := s.leaderStatus(p), own.Assignment.ISR
	if leader.Leader != 0 {
		isr = leader.ISR
	}
	switch {
	case own.Role == replica.Leader && leader.Leader != b.id:
		return fmt.Sprint("stale leader, epoch ", own.Assignment.LeaderEpoch)
	case own.Assignment.Leader == replica.None:
		return "no leader"
	case s.isolatedFromAll(b):
		return string(own.Role) + ", isolated"
	case !slices.Contains(isr, b.id):
		return string(own.Role) + ", not in sync"
	}
	return string(own.Role)
}

// Watch starts a new recording of the messages between brokers. Later sequence diagrams show only the messages from
// this call on.
func (s *Stage) Watch() {
	s.isUnwatched = false
	s.records.Clear()
	s.raft.clear()
}

// ShowRecords draws a sequence diagram of the messages that leaders and followers exchanged to replicate records.
// In a [Sweep], which saves the time of recording them, call [Stage.Watch] first.
func (s *Stage) ShowRecords() {
	if s.isUnwatched {
		panic("stage: ShowRecords has nothing to draw, because a sweep records no messages; call Watch before them")
	}
	s.records.Show()
}

// ShowTalk draws the controller quorum's Raft messages as a sequence diagram.
func (s *Stage) ShowTalk() { lab.ShowDiagram(&s.raft.d) }

// Elected returns the brokers that have sent messages as the Raft leader, by term.
func (s *Stage) Elected() map[uint64][]BrokerID {
	elected := map[uint64][]BrokerID{}
	for term, ids := range s.raft.elected {
		elected[term] = slices.Clone(ids)
	}
	return elected
}
