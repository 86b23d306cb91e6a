package kafkadir

import (
	"errors"
	"io"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
)

// offsetReplay rebuilds group state from one partition of __consumer_offsets.
type offsetReplay struct {
	dir     string // for error messages
	groups  map[string]*groupState
	pending map[int64][]commitRecord // commits in open transactions, by producer ID
}

// readCommits replays a partition of __consumer_offsets into the groups map. The last record of each key wins, and a
// tombstone deletes the offset.
//
// Offsets written in a transaction take effect at the commit marker. If the log ends before the marker, they take
// effect only if committing[producerID] is true, which means that the transaction is in PrepareCommit.
func readCommits(from Partition, groups map[string]*groupState, committing map[int64]bool) error {
	l, err := from.Open()
	if _, empty := errors.AsType[*commitlog.NotALogError](err); empty {
		return nil
	}
	if err != nil {
		return err
	}
	defer l.Close()
	replay := offsetReplay{dir: from.Dir, groups: groups, pending: map[int64][]commitRecord{}}
	in, err := l.NewReader(l.StartOffset())
	for err == nil {
		var batch record.Frame
		if batch, err = in.Next(); err == nil {
			err = replay.applyBatch(batch)
		}
	}
	if err != io.EOF {
		return err
	}
	for producer := range replay.pending {
		replay.endTransaction(producer, committing[producer])
	}
	return nil
}

func (r *offsetReplay) applyBatch(batch record.Frame) error {
	if m, ok := batch.Marker(); ok {
		r.endTransaction(m.ProducerID, m.Commit)
		return nil
	}
	var it record.Iterator
	for it.Reset(batch); it.Next(); {
		rec := it.Record()
		if name, ok := decodeGroupKey(rec.Key, groupMetadataKey); ok {
			r.ensureGroup(name).hasMetadata = rec.Value != nil
		}
		for _, kind := range []uint16{shareGroupMetadataKey, shareGroupPartitionsKey} {
			if name, ok := decodeGroupKey(rec.Key, kind); ok {
				r.ensureGroup(name).isShare = rec.Value != nil
			}
		}
		for _, kind := range []uint16{groupMetadataKey, consumerGroupMetadataKey, streamsGroupMetadataKey} {
			if name, ok := decodeGroupKey(rec.Key, kind); ok {
				r.ensureGroup(name).wasOther = true
			}
		}
		switch c, ok, err := decodeCommit(rec); {
		case err != nil:
			return &LayoutError{Path: r.dir, Reason: err.Error()}
		case ok && batch.Attributes.Transactional():
			r.pending[batch.ProducerID] = append(r.pending[batch.ProducerID], c)
		case ok:
			r.applyCommit(c)
		}
	}
	return it.Err()
}

func (r *offsetReplay) endTransaction(producer int64, commit bool) {
	if commit {
		for _, c := range r.pending[producer] {
			r.applyCommit(c)
		}
	}
	delete(r.pending, producer)
}

// applyCommit keeps the offset commit that comes latest in the log. Commits can arrive here out of order, because a
// transactional one is applied only when its transaction ends.
func (r *offsetReplay) applyCommit(c commitRecord) {
	g := r.ensureGroup(c.group)
	g.wasOther = true
	if g.offsets[c.p].logOffset <= c.logOffset {
		g.offsets[c.p] = c.storedOffset
	}
}

func (r *offsetReplay) ensureGroup(name string) *groupState {
	if r.groups[name] == nil {
		r.groups[name] = &groupState{offsets: map[node.Partition]storedOffset{}}
	}
	return r.groups[name]
}
