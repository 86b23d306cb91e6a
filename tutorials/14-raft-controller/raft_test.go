package lesson

import (
	"io"
	"log"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"logbook/engine/lab"
)

// A twin pairs a voter of the lesson's model with a node of the engine's Raft library.
type twin struct {
	model *Voter
	node  *raft.RawNode
	disk  *raft.MemoryStorage
}

func newTwin(v *Voter) *twin {
	w := &twin{model: v, disk: raft.NewMemoryStorage()}
	one := new(uint64(1))
	lab.Check(w.disk.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		Index: one, Term: one, ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}},
	}}))
	lab.Check(w.disk.SetHardState(&raftpb.HardState{Term: one, Vote: one, Commit: one}))
	w.restart()
	return w
}

func (w *twin) restart() {
	w.node = lab.Must(raft.NewRawNode(&raft.Config{
		ID: uint64(w.model.ID), Storage: w.disk, ElectionTick: 10, HeartbeatTick: 1,
		MaxSizePerMsg: math.MaxUint64, MaxInflightMsgs: 64,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}))
}

func (w *twin) leads() bool { return w.node.BasicStatus().RaftState == raft.StateLeader }

// flush stores the node's state, and returns the messages that it sends.
func (w *twin) flush() (sent []*raftpb.Message) {
	for w.node.HasReady() {
		ready := w.node.Ready()
		if !raft.IsEmptyHardState(ready.HardState) {
			lab.Check(w.disk.SetHardState(ready.HardState))
		}
		lab.Check(w.disk.Append(ready.Entries))
		sent = append(sent, ready.Messages...)
		w.node.Advance(ready)
	}
	return sent
}

// exchange delivers the node's requests of the given types, and their responses. The rest are lost.
func (w *twin) exchange(reached map[uint64]*twin, types ...raftpb.MessageType) {
	for w.node.HasReady() {
		for _, request := range w.flush() {
			peer := reached[request.GetTo()]
			if peer == nil || !slices.Contains(types, request.GetType()) {
				continue
			}

			lab.Check(peer.node.Step(request))
			for _, response := range peer.flush() {
				lab.Check(w.node.Step(response))
			}
		}
	}
}

func (w *twin) agrees() bool {
	for i, entry := range w.model.Log {
		if term, err := w.disk.Term(uint64(i + 1)); err != nil || term != uint64(entry.Term) {
			return false
		}
	}

	status := w.node.BasicStatus()
	return status.GetTerm() == uint64(w.model.Term) && status.GetVote() == uint64(w.model.VotedFor) &&
		lab.Must(w.disk.LastIndex()) == uint64(len(w.model.Log))
}

// matchesRaft compares terms, votes and logs after each step of a random history.
func matchesRaft(rule Rule) bool {
	rng := rand.New(rand.NewPCG(1, 1))
	twins := []*twin{newTwin(newVoter(1)), newTwin(newVoter(2)), newTwin(newVoter(3))}
	for range 1000 {
		w := twins[rng.IntN(len(twins))]
		var voters []*Voter
		reached := map[uint64]*twin{}
		for _, peer := range twins {
			if peer != w && rng.IntN(2) == 0 {
				voters = append(voters, peer.model)
				reached[uint64(peer.model.ID)] = peer
			}
		}

		if w.leads() && rng.IntN(4) > 0 {
			w.model.Write("alerts", voters...)
			lab.Check(w.node.Propose([]byte("alerts")))
			w.node.Tick() // a heartbeat resumes replication after lost messages
			w.exchange(reached, raftpb.MsgApp, raftpb.MsgHeartbeat)
		} else {
			if w.model.Campaign(rule, voters...) {
				w.model.Write("") // the winner's empty entry
			}
			w.restart() // a leader does not campaign
			lab.Check(w.node.Campaign())
			w.exchange(reached, raftpb.MsgVote)
		}

		if slices.ContainsFunc(twins, func(w *twin) bool { return !w.agrees() }) {
			return false
		}
	}
	return true
}

func TestL14_TheModelBehavesLikeTheRaftLibrary(t *testing.T) {
	require.True(t, matchesRaft(upToDate))
	for _, rule := range []Rule{oneVote, byLength, byBoth} {
		require.False(t, matchesRaft(rule), "control: with another rule it does not")
	}
}
