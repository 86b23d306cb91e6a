// Package durable stores your replica from lessons 09 to 11 in your log from lessons 02 to 04. Until now the grader
// kept a crashed replica's records for it. In this step only its files survive.
//
// Your log needs one new method for this, which removes the records from an offset to the end. Add it to mine/log:
//
//	func (l *Log) Truncate(offset int64) error
//
// An epoch can exceed 65,535, and a value can be any string, even an empty or a binary one.
//
// Before you begin: your frames have no field for the leader epoch, so where will you store it? In which order must
// Truncate delete segments, if the power can fail between any two deletions?
package durable

import (
	"logbook/engine/vfs"
	"logbook/tutorials/track/judge"
)

// Replica is a replica whose records survive a power failure.
type Replica struct {
	judge.Replica // the result of your replica.New
}

// Open opens or creates a log in dir, and returns a replica that starts with the records in that log.
func Open(fsys vfs.FS, dir string, segmentBytes int64, id int) (*Replica, error) {
	panic(judge.YourTurn("write Open in durable.go"))
}

// Sync durably updates the log on disk to match r.Log(). The grader calls it after every Append and Apply, before the
// replica sends another message. A power failure during Sync must not lose the records that both logs already share.
// If it fails, the grader may call it again; it must then finish the work, or fail again.
func (r *Replica) Sync() error {
	panic(judge.YourTurn("write Sync in durable.go"))
}
