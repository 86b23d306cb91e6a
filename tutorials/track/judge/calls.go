package judge

import (
	"fmt"
	"iter"
	"runtime/debug"

	"logbook/engine/commitlog"
	"logbook/engine/consumer"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A callPanic is a panic in the reader's code, with the call that caused it. It carries its own
// location, because logtest converts panics to errors and drops the stack.
type callPanic struct {
	value          any
	call, location string
}

func (p callPanic) Error() string { return fmt.Sprintf("%v, in %s%s", p.value, p.call, p.location) }

// nameCall, when deferred, re-raises a panic as a callPanic.
func nameCall(format string, args ...any) {
	switch v := recover().(type) {
	case nil:
	case YourTurn, callPanic:
		panic(v)
	default:
		panic(callPanic{v, fmt.Sprintf(format, args...), userLocation(string(debug.Stack()))})
	}
}

// traced returns an opener of logs whose panics name their call.
func (open OpenLog) traced() OpenLog {
	return func(fsys vfs.FS, dir string, segmentBytes int64) (Log, error) {
		defer nameCall("Open(fsys, %q, %d)", dir, segmentBytes)
		l, err := open(wrapMem(fsys), dir, segmentBytes)
		return tracedLog{l}, err
	}
}

type tracedLog struct{ Log }

func (l tracedLog) Append(records ...record.Record) (commitlog.Appended, error) {
	defer nameCall("Append(%v)", recordList(records))
	return l.Log.Append(records...)
}

func (l tracedLog) Read(offset int64) (record.Record, error) {
	defer nameCall("Read(%d)", offset)
	return l.Log.Read(offset)
}

func (l tracedLog) Records(from int64) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		defer nameCall("Records(%d)", from)
		l.Log.Records(from)(yield)
	}
}

func (l tracedLog) Retain(keep int64) error {
	defer nameCall("Retain(%d)", keep)
	return l.Log.Retain(keep)
}

type tracedRouter struct{ Partitioner }

func (r tracedRouter) Partition(key []byte, n int) int {
	defer nameCall("Partition(%s, %d)", formatBytes(key), n)
	return r.Partitioner.Partition(key, n)
}

type tracedStore struct{ consumer.OffsetStore }

func (s tracedStore) Commit(key consumer.OffsetKey, offset int64) error {
	defer nameCall("Commit(%v, %d)", key, offset)
	return s.OffsetStore.Commit(key, offset)
}

func (s tracedStore) Committed(key consumer.OffsetKey) (int64, bool, error) {
	defer nameCall("Committed(%v)", key)
	return s.OffsetStore.Committed(key)
}

// traced returns a constructor of replicas whose panics name their call.
func (open NewReplica) traced() NewReplica {
	return func(id int, log []Entry) Replica {
		defer nameCall("New(%d, %v)", id, log)
		return tracedReplica{open(id, log)}
	}
}

type tracedReplica struct{ Replica }

func (r tracedReplica) Lead(epoch int, inSync []int) {
	defer nameCall("Lead(%d, %v)", epoch, inSync)
	r.Replica.Lead(epoch, inSync)
}

func (r tracedReplica) Follow(epoch, leader int) {
	defer nameCall("Follow(%d, %d)", epoch, leader)
	r.Replica.Follow(epoch, leader)
}

func (r tracedReplica) Append(value string) (int, error) {
	defer nameCall("Append(%q)", value)
	return r.Replica.Append(value)
}

func (r tracedReplica) Fetch() (Fetch, bool) {
	defer nameCall("Fetch(), with %d records", len(r.Log()))
	return r.Replica.Fetch()
}

func (r tracedReplica) Answer(f Fetch) (Answer, error) {
	defer nameCall("Answer(%+v)", f)
	return r.Replica.Answer(f)
}

func (r tracedReplica) Apply(a Answer) {
	defer nameCall("Apply(%+v)", a)
	r.Replica.Apply(a)
}
