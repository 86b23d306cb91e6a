package stream

import (
	"logbook/engine/failure"
)

// cursor is a reader's position in one partition, with the rules by which it moves. A Consumer has
// one, and a Member has one for each of its partitions.
type cursor struct {
	p     Partition
	reset Reset
	topic topicIdentity // the topic that all these offsets belong to

	position int64 // the next offset to return, and the one that a commit stores
	origin   origin

	committed int64 // the last committed offset, or where reading began unless hasCommit is set
	hasCommit bool

	fetched   bool  // records were returned since the last commit
	retryFrom int64 // where a failed transaction returns to, or noOffset; see Transact
	gap       gap
}

const noOffset = -1

// origin is how a cursor came to its position, for as long as that matters.
type origin int

const (
	byReading origin = iota
	bySeek           // and no fetch has succeeded there yet
	byRewind         // likewise
	byReset          // and it must be committed, or a restart would skip to a later end
)

// gap is the last OutOfRangeError that a cursor has reported.
type gap struct {
	position, after int64
	pinned          bool // a transaction has failed since, and its retry must see the same gap
}

func newCursor(p Partition, reset Reset, topic topicIdentity) cursor {
	return cursor{p: p, reset: reset, topic: topic, retryFrom: noOffset}
}

func (c *cursor) moveTo(offset int64) { c.position, c.origin = offset, byReading }

// markValid notes that a fetch has succeeded.
func (c *cursor) markValid() {
	if c.origin != byReset {
		c.origin = byReading
	}
}

// deliver notes that the program gets records from first on, and moves to next.
func (c *cursor) deliver(first, next int64, inTransaction bool) {
	// Within a transaction, only the first record counts: a retry repeats a later look back.
	if !inTransaction || !c.fetched || c.retryFrom == noOffset {
		c.lowerRetryFrom(first)
	}
	c.fetched = true
	c.moveTo(next)
}

// seek moves to an offset that the program has chosen.
func (c *cursor) seek(offset int64, inTransaction bool) {
	switch {
	case !inTransaction:
		c.gap = gap{}
	case c.retryFrom == noOffset:
		c.retryFrom = c.position // so that a rewind can undo the seek
	}
	c.position, c.origin = offset, bySeek
	c.topic.Seek()
}

// isChosen reports whether the program wants the records from the position on, whatever the policy.
func (c *cursor) isChosen() bool { return c.origin == bySeek || c.origin == byRewind }

// resumeOffset returns where the reset policy continues after a fetch at offset was out of range,
// or false if the program must be told.
func (c *cursor) resumeOffset(offset int64, e *failure.Error) (int64, bool) {
	switch {
	case c.reset == ResetError:
		return 0, false
	case c.reset == ResetToEarliest, c.isChosen() && offset < e.LogStartOffset:
		return e.LogStartOffset, true
	}
	return e.LogEndOffset, true
}

// resume moves to an offset that resumeOffset has returned. If the program has uncommitted records
// or seeks, the commit of those covers the move.
func (c *cursor) resume(offset int64) {
	c.position = offset
	if !c.isChosen() && c.retryFrom == noOffset {
		c.markReset()
	}
}

// restart moves to the start of a recreated topic, in which nothing is committed.
func (c *cursor) restart(topic topicIdentity, start int64) {
	c.topic = topic
	c.moveTo(start)
	c.markReset()
	c.committed, c.hasCommit = start, false
	c.retryFrom, c.gap = noOffset, gap{}
}

func (c *cursor) markReset() {
	if c.reset == ResetToLatest && c.hasCommit {
		c.origin = byReset
	}
}

// saveReset notes that the position of a reset is committed.
func (c *cursor) saveReset() {
	c.committed, c.hasCommit = c.position, true
	c.origin = byReading
}

// reportGap returns the error for a fetch at offset that was out of range.
func (c *cursor) reportGap(offset int64, e *failure.Error, inTransaction bool) *OutOfRangeError {
	after := e.LogEndOffset
	if c.gap.pinned && c.gap.position == offset && offset < e.LogStartOffset {
		after = max(e.LogStartOffset, min(after, c.gap.after))
	} else {
		c.gap = gap{position: offset, after: after}
	}
	return &OutOfRangeError{
		Partition: c.p, Position: offset, First: e.LogStartOffset, After: after, Err: e,
		inTransaction: inTransaction,
	}
}

// lowerRetryFrom makes a rewind return to offset at the latest.
func (c *cursor) lowerRetryFrom(offset int64) {
	if c.retryFrom == noOffset || offset < c.retryFrom {
		c.retryFrom = offset
	}
}

// beginTransaction makes a rewind keep a seek back that preceded the transaction.
func (c *cursor) beginTransaction() {
	if c.retryFrom != noOffset {
		c.lowerRetryFrom(c.position)
	}
}

// isPending reports whether a transaction must commit the position. A replay up to the last commit
// commits it again, so that an unknown outcome can be learned.
func (c *cursor) isPending() bool {
	return c.retryFrom != noOffset || c.position > c.committed || c.origin == byReset
}

// settle ends a commit of offsets, which need not include this partition.
func (c *cursor) settle(offsets map[Partition]int64) {
	if offset, ok := offsets[c.p]; ok {
		c.committed, c.hasCommit = offset, true
		c.gap.pinned = false
		if c.origin == byReset {
			c.origin = byReading
		}
	}
	c.fetched, c.retryFrom = false, noOffset
}

// moveBack moves to this partition's offset in committed, or else undoes a failed transaction. It
// reports whether the reader must discard what it has fetched ahead.
func (c *cursor) moveBack(committed map[Partition]int64) (moved bool) {
	if offset, ok := committed[c.p]; ok {
		moved = offset != c.position || c.origin != byReading
		c.moveTo(offset)
	} else if c.retryFrom != noOffset {
		moved = true
		c.position, c.origin = c.retryFrom, byRewind
	}

	c.gap.pinned = c.gap.position < c.gap.after
	c.settle(committed)
	return moved
}

func newPositions() Positions {
	return Positions{Offsets: map[Partition]int64{}, Topics: map[Partition]TopicIdentity{}}
}

func (s Positions) add(c *cursor) {
	s.Offsets[c.p] = c.position
	if c.topic.Known() {
		s.Topics[c.p] = c.topic.Topic()
	}
}
