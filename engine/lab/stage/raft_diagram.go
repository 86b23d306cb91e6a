package stage

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"logbook/engine/controller"
	"logbook/engine/internal/teaching/spacetime"
	"logbook/engine/service"
)

// raftDiagram records the controller quorum's elections, appends and commits. It omits heartbeats.
type raftDiagram struct {
	d       spacetime.Diagram
	elected map[uint64][]BrokerID
	commits map[BrokerID]uint64 // the highest commit index sent to each broker
}

func newRaftDiagram(n int) *raftDiagram {
	t := &raftDiagram{d: spacetime.Diagram{Narrow: true}, elected: map[uint64][]BrokerID{}, commits: map[BrokerID]uint64{}}
	for id := range n {
		t.d.Processes = append(t.d.Processes, fmt.Sprint("broker ", id+1))
	}
	return t
}

func (t *raftDiagram) clear() {
	t.d.Events, t.d.Messages = nil, nil
	clear(t.commits)
}

// recordSend draws the departure of a message, and returns a function that draws its arrival.
func (t *raftDiagram) recordSend(from, to BrokerID, m service.PeerMessage) (onArrival func()) {
	c, ok := m.(service.ControllerMessage)
	if !ok {
		return func() {}
	}
	r, ok := c.Message.(controller.RaftMessage)
	q := &raftpb.Message{}
	if !ok || proto.Unmarshal(r.Data, q) != nil {
		return func() {}
	}
	t.recordLeader(from, q)
	text := t.label(to, q)
	if text == "" {
		return func() {}
	}
	left := t.d.Add(int(from)-1, spacetime.Plain, "")
	at := len(t.d.Messages)
	t.d.Messages = append(t.d.Messages, spacetime.Message{From: left, To: -1, Toward: int(to) - 1, Text: text})
	events := len(t.d.Events)
	return func() {
		if at < len(t.d.Messages) && events <= len(t.d.Events) && t.d.Messages[at].Text == text {
			t.d.Messages[at].To = t.d.Add(int(to)-1, spacetime.Plain, "")
		}
	}
}

// recordLeader records the sender of a message as the leader of its term.
func (t *raftDiagram) recordLeader(from BrokerID, q *raftpb.Message) {
	switch q.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
		if !slices.Contains(t.elected[q.GetTerm()], from) {
			t.elected[q.GetTerm()] = append(t.elected[q.GetTerm()], from)
			t.d.Add(int(from)-1, spacetime.Good, "is elected, in term %d", q.GetTerm())
		}
	}
}

// label returns the text on a message's arrow, or "" to omit the message.
func (t *raftDiagram) label(to BrokerID, q *raftpb.Message) string {
	switch q.GetType() {
	case raftpb.MsgPreVote:
		return fmt.Sprintf("pre-vote for term %d?", q.GetTerm())
	case raftpb.MsgPreVoteResp:
		if q.GetReject() {
			return "pre-vote rejected"
		}
		return "pre-vote granted"
	case raftpb.MsgVote:
		return fmt.Sprintf("vote in term %d? last entry %d, term %d", q.GetTerm(), q.GetIndex(), q.GetLogTerm())
	case raftpb.MsgVoteResp:
		if q.GetReject() {
			return fmt.Sprintf("vote rejected, term %d", q.GetTerm())
		}
		return fmt.Sprintf("vote granted, term %d", q.GetTerm())
	case raftpb.MsgApp:
		advanced := q.GetCommit() > t.commits[to]
		t.commits[to] = max(t.commits[to], q.GetCommit())
		switch {
		case len(q.Entries) == 1:
			return fmt.Sprintf("append entry %d", q.Entries[0].GetIndex())
		case len(q.Entries) > 0:
			return fmt.Sprintf("append entries %d to %d", q.Entries[0].GetIndex(), q.Entries[len(q.Entries)-1].GetIndex())
		case advanced:
			return fmt.Sprintf("commit %d", q.GetCommit())
		}
	case raftpb.MsgAppResp:
		if q.GetReject() {
			return fmt.Sprintf("rejected: no entry %d", q.GetIndex())
		}
		if q.GetIndex() > 0 {
			return fmt.Sprintf("stored up to %d", q.GetIndex())
		}
	case raftpb.MsgSnap:
		return fmt.Sprintf("snapshot up to %d", q.GetSnapshot().GetMetadata().GetIndex())
	case raftpb.MsgTimeoutNow:
		return "start an election"
	}
	return ""
}
