package quorum

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"logbook/engine/controller"
)

// A member on an old disk image has forgotten entries that it helped to commit. If it forms a
// majority with members that never had them, it commits other entries at the same indexes, perhaps
// even in the same term. Raft compares only terms, and never looks at a committed entry again, so a
// member that still has the first history would keep it for good, and apply the second on top.
//
// A follower therefore compares what the leader sends with what it has, before Raft sees it. Each
// comparison tests a property that Raft guarantees, so it cannot fail while every disk is intact.

// precedingEntries is how many entries before those of an append are compared. One would not do:
// the first entry of a term is empty in every history.
const precedingEntries = 4

// entryDigest identifies a Raft entry. Those of the preceding entries travel in an append's Context,
// which Raft does not use.
type entryDigest struct {
	Index, Term uint64
	Checksum    uint32
}

func digestOf(e *raftpb.Entry) entryDigest {
	return entryDigest{e.GetIndex(), e.GetTerm(), crc32.ChecksumIEEE(e.Data)}
}

// storedDigest returns false for an entry that this member lacks, or has only in a snapshot.
func (c *Controller) storedDigest(index uint64) (entryDigest, bool) {
	first, _ := c.mem.FirstIndex() // MemoryStorage never fails here
	if index < first || index > c.lastStoredIndex() {
		return entryDigest{}, false
	}

	entries, _ := c.mem.Entries(index, index+1, 0) // it returns at least one entry of its range
	return digestOf(entries[0]), true
}

func (c *Controller) attachDigests(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgApp {
		return
	}

	for back := range min(precedingEntries, m.GetIndex()) {
		if digest, stored := c.storedDigest(m.GetIndex() - back); stored {
			m.Context, _ = binary.Append(m.Context, binary.BigEndian, digest) // its size is fixed
		}
	}
}

// findDivergence describes where the leader's message contradicts this member's history, or returns
// "". term is this member's.
func (c *Controller) findDivergence(m *raftpb.Message, term uint64) string {
	switch m.GetType() {
	case raftpb.MsgApp:
		return c.compareEntries(m, term)
	case raftpb.MsgSnap:
		return c.compareSnapshot(m.GetSnapshot())
	}
	return ""
}

func (c *Controller) compareEntries(m *raftpb.Message, term uint64) string {
	preceding := make([]entryDigest, len(m.Context)/binary.Size(entryDigest{}))
	_, _ = binary.Decode(m.Context, binary.BigEndian, preceding) // they fit
	var sent []entryDigest
	for _, e := range m.Entries {
		sent = append(sent, digestOf(e))
	}

	for _, theirs := range slices.Concat(preceding, sent) {
		ours, stored := c.storedDigest(theirs.Index)
		if !stored || ours == theirs {
			continue
		}

		// A term has one leader, which writes an index once. A committed entry never changes, and
		// every leader of its term or a later one has it.
		mustHaveOurs := m.GetTerm() >= term || theirs.Index <= m.GetCommit()
		if ours.Term == theirs.Term || ours.Index <= c.applied && mustHaveOurs {
			return fmt.Sprintf("Raft entry %d", ours.Index)
		}
	}
	return ""
}

// compareSnapshot looks for a topic that a later snapshot would take back to an earlier version.
// Installing it would delete that topic's replicas.
func (c *Controller) compareSnapshot(s *raftpb.Snapshot) string {
	if s.GetMetadata().GetIndex() < c.applied {
		return ""
	}
	later, err := decodeImage(s.GetData())
	if err != nil {
		return "" // installSnapshot reports it
	}

	for _, name := range slices.Concat(c.image.Topics(), c.image.AllDeleted()) {
		if controller.NextVersion(later, name) < controller.NextVersion(c.image, name) {
			return fmt.Sprintf("topic %q", name)
		}
	}
	return ""
}

// divergenceError is not stored, because either side of a split can be the one to notice it.
func divergenceError(leader uint64, where string) error {
	return fmt.Errorf("quorum: this broker's metadata has diverged from that of broker %d, at %s: "+
		"a majority has run with an old copy of a disk; this broker has stopped and keeps its files, "+
		"which may hold the only copy of some records; see Diverged metadata in docs/runbooks.md",
		brokerOf(leader), where)
}
