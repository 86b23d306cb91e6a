package commitlog

import (
	"sync"
	"time"

	"logbook/engine/vfs"
)

// This file chooses how to make writes to several logs durable: with one fsync per file, or with one flush for all
// files. If the broker has a write-ahead journal (vfs.Journal), that flush syncs the journal. Otherwise it calls
// syncfs(2).
//
// syncfs can be much faster than per-file fsyncs (three times, for 64 logs on ext4). But it also waits for other
// processes' dirty data, so both methods are timed, and syncfs is avoided while it is slower.

// minFlushFiles is the minimum number of logs for which a group commit flushes all files at once instead of fsyncing
// each one.
const minFlushFiles = 3

// flushPolicy chooses between one flush for all logs and parallel per-file fsyncs. It needs a lock because group
// commits can overlap when an fsync is slow.
type flushPolicy struct {
	mu            sync.Mutex
	flusher       vfs.Flusher
	opened        bool          // opening the flusher has been attempted; a failure is not retried
	fsyncCost     time.Duration // moving average of the per-file cost of parallel fsyncs
	sinceMeasured int           // group commits that used syncfs since the last periodic timing of per-file fsyncs
	skipRounds    int           // number of group commits that use per-file fsyncs before syncfs is tried again
	backoff       int           // number of group commits for which syncfs was last suspended
}

const (
	longFlush    = 5 * time.Millisecond // a syncfs counts as slow only if it takes longer than this
	measureEvery = 1024                 // while using syncfs, time per-file fsyncs once in this many commits
	maxBackoff   = 4096                 // maximum number of group commits to wait before retrying syncfs after a slow one
)

// logRound holds the appends that a group commit round has written to one log but not yet made durable.
type logRound struct {
	log   *Log
	group *commitGroup
}

// chooseFlusher returns the Flusher that syncs all files of this group commit at once, or nil to fsync each file. It
// must run before the writes, because syncfs reports only errors that occur after its descriptor was opened.
func (f *flushPolicy) chooseFlusher(logs []*Log) vfs.Flusher {
	if len(logs) < minFlushFiles {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.opened {
		f.opened = true
		f.flusher, _ = vfs.OpenFlusher(logs[0].fs, logs[0].dir) // on error, fall back to one fsync per file
	}
	switch {
	case f.flusher == nil:
		return nil
	case !f.flusher.Waits():
		return f.flusher
	case f.skipRounds > 0:
		f.skipRounds--
		return nil
	case f.sinceMeasured >= measureEvery || (f.fsyncCost == 0 && f.sinceMeasured == 0):
		f.sinceMeasured = 1
		return nil
	}
	f.sinceMeasured++
	return f.flusher
}

// finishRounds completes a group commit: it makes each log's appends durable and acknowledges them. It times the work,
// so that later commits can choose the faster of syncfs and per-file fsyncs.
func (f *flushPolicy) finishRounds(rounds []logRound, flusher vfs.Flusher) {
	began := time.Now()
	flushed := flusher != nil && flusher.Flush(activeFiles(rounds)) == nil
	if flushed {
		for _, b := range rounds {
			b.log.endRound(b.group, b.log.opt.Sync == SyncAlways)
		}
	} else if len(rounds) > 0 {
		var rest sync.WaitGroup
		for _, b := range rounds[1:] {
			rest.Go(func() { b.log.endRound(b.group, false) })
		}
		rounds[0].log.endRound(rounds[0].group, false)
		rest.Wait()
	}
	if len(rounds) < minFlushFiles || (flusher != nil && !flusher.Waits()) {
		return
	}
	took := time.Since(began)
	f.mu.Lock()
	defer f.mu.Unlock()
	byFile := took / time.Duration(len(rounds))
	switch {
	case flusher == nil && f.fsyncCost == 0:
		f.fsyncCost = byFile
	case flusher == nil:
		f.fsyncCost = (3*f.fsyncCost + byFile) / 4
	case !flushed || (took > longFlush && byFile > f.fsyncCost): // the flush failed or was slower than fsyncs
		f.backoff = min(max(16, 2*f.backoff), maxBackoff)
		f.skipRounds = f.backoff
	default:
		f.backoff = 0
	}
}

// activeFiles returns the active segment file of each log. Only these need flushing, because earlier segments were
// fsynced when they rolled.
func activeFiles(rounds []logRound) []vfs.File {
	files := make([]vfs.File, len(rounds))
	for i, b := range rounds {
		files[i] = b.log.active.file
	}
	return files
}
