package commitlog

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// TornCopy is a file in which recovery has kept a torn tail that holds no intact batch.
type TornCopy struct {
	Name   string    // in the log's directory
	Offset int64     // the offset at which the tail began
	Made   time.Time // when recovery truncated the tail
}

// findTornCopies returns the copies among the names of a log's files.
func findTornCopies(names []string) (copies []TornCopy) {
	for _, name := range names {
		if !strings.HasSuffix(name, tornSuffix) {
			continue
		}
		var nanos, offset int64
		if _, err := fmt.Sscanf(name, backupPrefix+"%d-%d"+tornSuffix, &nanos, &offset); err == nil {
			copies = append(copies, TornCopy{Name: name, Offset: offset, Made: time.Unix(0, nanos)})
		}
	}
	return copies
}

// tornCopies lists a log's copies. Only Open adds to them.
type tornCopies struct {
	mu  sync.Mutex
	all []TornCopy
}

// ExpireTornCopies deletes the copies of torn tails whose records would be gone by now: those that
// began below the log start offset, and those that are older than r.Age. [Log.Retain] and
// [Log.AdvanceLogStart] call it. A copy that cannot be deleted is left for the next call.
func (l *Log) ExpireTornCopies(r Retention) {
	l.torn.mu.Lock()
	defer l.torn.mu.Unlock()
	if len(l.torn.all) == 0 || l.closed.Load() {
		return
	}
	if r.AsOf.IsZero() {
		r.AsOf = l.opt.Now()
	}

	l.torn.all = slices.DeleteFunc(l.torn.all, func(c TornCopy) bool {
		aged := r.Age > 0 && r.AsOf.Sub(c.Made) > r.Age
		if !aged && c.Offset >= l.StartOffset() {
			return false
		}

		// The directory is not fsynced: if a crash restores the file, it is deleted again.
		if err := l.fs.Remove(l.path(c.Name)); err != nil && !isNotExist(err) {
			l.opt.Logger.Warn("cannot delete the expired copy of a torn tail; will retry",
				"file", l.path(c.Name), "error", err)
			return false
		}
		return true
	})
}
