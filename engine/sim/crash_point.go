package sim

import (
	"strings"
	"time"

	"logbook/engine/metadata"
	"logbook/engine/vfs"
)

// crashTriggers lists the disk operations that begin a change of several files. Most operations
// are appends, so a uniformly random crash would rarely interrupt one of these.
var crashTriggers = []struct {
	kind vfs.OpKind
	path string // a part of the file's path
}{
	{vfs.OpWrite, ""},                       // an append, usually
	{vfs.OpCreate, "/cut-"},                 // a truncation or reset
	{vfs.OpCreate, ".log" + vfs.TempSuffix}, // a compaction
	{vfs.OpCreate, ".log"},                  // a new segment
	{vfs.OpCreate, "/checkpoint"},           // a new leader epoch, or retention
	{vfs.OpRemove, "/topics/"},              // the deletion of a segment or a replica
	{vfs.OpRename, ".log"},                  // a quarantine, or the end of a compaction
	{vfs.OpCreate, metadata.LogName},        // a metadata snapshot
}

// crashPointOutage is how long a broker stays down after it has hit a crash point.
const crashPointOutage = 700 * time.Millisecond

// crashPoint stops a broker between two disk operations.
type crashPoint struct {
	trigger   int // index in crashTriggers
	triggered bool
	remaining int    // operations that complete after the trigger
	stop      func() // kills the broker or cuts its power
}

// advance counts a completed operation, and reports whether it is the broker's last.
func (p *crashPoint) advance(op vfs.Op) bool {
	if p.triggered {
		p.remaining--
	} else {
		t := crashTriggers[p.trigger]
		p.triggered = op.Kind == t.kind && strings.Contains(op.Name, t.path)
	}
	return p.triggered && p.remaining == 0
}
