package coordinator

import (
	"time"

	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// OffsetMetadata is the metadata that a member stores with an offset.
type OffsetMetadata struct {
	LeaderEpoch int32  `json:"leader_epoch"` // epoch of the last consumed record; -1 if unknown
	Metadata    string `json:"metadata,omitempty"`
	// Version and Deliveries are used only by share groups (KIP-932). Version detects concurrent updates. Deliveries is
	// the encoded delivery state of the in-flight records; see package share.
	Version    int64  `json:"version,omitempty"`
	Deliveries string `json:"deliveries,omitempty"`
	// Copied marks an offset that a copy from another log has stored. Any later commit clears it.
	Copied bool `json:"copied,omitempty"`
}

// noMetadata is stored with an offset that was committed without a metadata string or a leader epoch.
var noMetadata = OffsetMetadata{LeaderEpoch: -1}

// OffsetAndMetadata is a committed offset together with its Note, which holds the leader epoch and the client's metadata. It
// corresponds to Kafka's OffsetAndMetadata.
type OffsetAndMetadata struct {
	Offset int64
	Note   OffsetMetadata
	// TopicID, in a commit, is the topic that the offset belongs to. Zero means whichever topic has
	// the name when the offset is stored.
	TopicID topic.ID
}

// committedOffset is the in-memory form of a committed offset.
type committedOffset struct {
	OffsetAndMetadata
	topic      topic.ID // distinguishes a recreated topic with the same name
	commitTime time.Time
	// superseded marks an offset that is pending in a transaction, but that a later non-transactional commit overrides.
	superseded bool
	// transaction is the number of the transaction in which the offset is pending, or 0 if that is unknown.
	transaction int64
}

// topicExists reports whether the offset's topic still exists. A recreated topic counts as a different one.
func (at committedOffset) topicExists(image *metadata.Image, p Partition) bool {
	if t := image.Topic(p.Topic); t != nil {
		return at.topic == t.ID || at.topic == topic.ID{}
	}
	// The topic is not in this broker's metadata, which may just be lagging. Assume that the topic exists unless a
	// tombstone records its deletion. Old tombstones get pruned; once that has happened, an unknown topic ID is assumed
	// to be deleted.
	if at.topic != (topic.ID{}) {
		return image.Predecessor(p.Topic) == nil
	}
	return image.Deleted(p.Topic) == nil
}

// newCommit stamps an offset with the current time and topic ID.
func (s *Coordinator) newCommit(p Partition, o OffsetAndMetadata) committedOffset {
	at := committedOffset{Offset: o.Offset, Note: o.Note, topic: o.TopicID, commitTime: s.now()}
	if t := s.host.Image().Topic(p.Topic); t != nil && at.topic == (topic.ID{}) {
		at.topic = t.ID
	}
	return at
}

// fillTopicIDs assigns the current topic IDs to offsets that were stored without one.
func (s *Coordinator) fillTopicIDs(offsets map[Partition]committedOffset) map[Partition]committedOffset {
	for p, at := range offsets {
		if t := s.host.Image().Topic(p.Topic); t != nil && at.topic == (topic.ID{}) {
			at.topic = t.ID
			offsets[p] = at
		}
	}
	return offsets
}

// lookupOffset returns the committed offset of a partition, or false if there is none.
func (h *hostedGroup) lookupOffset(p Partition) (committedOffset, bool) {
	at, ok := h.committed[p]
	return at, ok && at.topicExists(h.sh.s.host.Image(), p)
}

// liveOffsets returns the committed offsets of all existing topics.
func (h *hostedGroup) liveOffsets() map[Partition]OffsetAndMetadata {
	image := h.sh.s.host.Image()
	out := make(map[Partition]OffsetAndMetadata, len(h.committed))
	for p, at := range h.committed {
		if at.topicExists(image, p) {
			out[p] = at.OffsetAndMetadata
		}
	}
	return out
}
