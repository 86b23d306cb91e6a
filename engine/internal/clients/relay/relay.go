// Package relay prints the records of a consumer group, and commits those that have arrived: durably
// in a file, or at the reader of a pipe.
package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/sink"
	"logbook/engine/stream"
)

const (
	// fetchRecords is the most records between two commits, except to a file.
	fetchRecords = 1000
	// fileRecords is how many records may share the fsync of a file, if they come within pollInterval.
	fileRecords = 10 * fetchRecords
	// pollInterval is the longest pause between two looks at a pipe that holds records.
	pollInterval = 100 * time.Millisecond
	// stopWait is how long a commit, or the wait for a pipe's reader, may go on after a stop.
	stopWait = 3 * time.Second
	// workTime is how long a reader that has taken records may pause at the end. A buffered reader
	// takes hundreds at once, and is silent while it works on them. It is below a member's default
	// HandlingTimeout, so that the commit can still succeed.
	workTime = 4 * time.Minute
)

// ErrUnread means that Run gave up waiting for a pipe's reader.
var ErrUnread = errors.New("the reader of the output has not taken the last records")

// Relay passes records from a member of a group to an output.
type Relay struct {
	Member *stream.Member
	Out    *sink.Writer
	// Print writes a record to Out, or skips it. It returns false after the last record.
	Print func(stream.Delivered) (more bool, err error)
	// Patience is how long to wait, after the last record, for a pipe's reader that has taken nothing.
	Patience time.Duration
	// Warn gets the reason why records will come again after a stop, which is no failure.
	Warn func(error)

	transit     transit
	uncommitted bool // records have arrived since the last successful commit
	failed      bool // a commit has failed, so another is not tried

	lastCheck time.Time // of the output's progress
	unchecked int       // records printed since then
}

// Run prints records until Print ends that, something fails, or ctx is done, which is a stop. It
// then commits the records in a pipe as they leave it.
//
// Errors: those of Print, Out and the member, ErrUnread, sink.ErrNoReader, the context's error.
func (r *Relay) Run(ctx context.Context) error {
	err := r.printAll(ctx)
	if r.failed {
		return err
	}
	return errors.Join(err, r.drain(ctx))
}

func (r *Relay) printAll(ctx context.Context) error {
	for {
		records, err := r.fetch(ctx)
		if err != nil {
			return err
		}

		more, err := r.printBatch(records)
		if flushErr := r.Out.Flush(); flushErr != nil {
			return flushErr
		}
		if err != nil || !more {
			return err
		}

		r.unchecked += len(records)
		if r.Out.IsFile() && r.unchecked < fileRecords && time.Since(r.lastCheck) < pollInterval {
			continue
		}

		progress, err := r.commitArrived(ctx)
		if err != nil {
			return err
		}
		if progress.InTransit && progress.Abandoned {
			return cmp.Or(ctx.Err(), sink.ErrNoReader)
		}
	}
}

// fetch waits for records. While earlier ones are uncommitted, it returns none after pollInterval.
func (r *Relay) fetch(ctx context.Context) ([]stream.Delivered, error) {
	if r.transit.isEmpty() && !r.uncommitted {
		return r.Member.Fetch(ctx, fetchRecords)
	}

	brief, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()

	records, err := r.Member.Fetch(brief, fetchRecords)
	if errors.Is(err, context.DeadlineExceeded) && brief.Err() != nil {
		return nil, ctx.Err()
	}
	return records, err
}

// printBatch prints the records of one fetch, and notes where each ends in the output.
func (r *Relay) printBatch(records []stream.Delivered) (more bool, err error) {
	if len(records) == 0 {
		return true, nil
	}

	more = true
	marks := make([]mark, len(records))
	for i := range records {
		marks[i] = mark{offset: records[i].Offset, end: unprinted}
		if !more || err != nil {
			continue
		}
		if more, err = r.Print(records[i]); err == nil {
			marks[i].end = r.Out.Size()
		}
	}

	r.transit.add(stream.Partition{Topic: records[0].Topic, ID: records[0].Partition}, marks)
	return more, err
}

// drain commits the last records as they arrive, for as long as the reader makes progress.
func (r *Relay) drain(ctx context.Context) error {
	late, cancel := outlast(ctx)
	defer cancel()

	var arrived int64
	patience := r.Patience
	var idle time.Duration // the sum of the pauses, which leaves out a Ctrl-Z
	for pause := 100 * time.Microsecond; ; pause = min(2*pause, pollInterval) {
		progress, err := r.commitArrived(ctx)
		if err != nil || !progress.InTransit {
			return err
		}
		if progress.Arrived > arrived {
			arrived, idle = progress.Arrived, 0
			patience = max(patience, workTime)
		}

		switch {
		case progress.Abandoned:
			return cmp.Or(ctx.Err(), sink.ErrNoReader) // Ctrl-C ends the reader too
		case late.Err() != nil:
			r.Warn(ErrUnread)
			return ctx.Err()
		case idle > patience && ctx.Err() == nil:
			return fmt.Errorf("%w; after %v without progress, they are left uncommitted",
				ErrUnread, patience)
		}

		time.Sleep(pause)
		idle += pause
	}
}

// commitArrived commits the records that have arrived, if there are new ones.
func (r *Relay) commitArrived(ctx context.Context) (sink.Progress, error) {
	progress, err := r.Out.Progress()
	if err == nil && (r.transit.removeUpTo(progress.Arrived) || r.uncommitted) {
		err = r.commit(ctx)
	}

	r.failed = err != nil
	r.lastCheck, r.unchecked = time.Now(), 0
	return progress, err
}

func (r *Relay) commit(ctx context.Context) error {
	late, cancel := outlast(ctx)
	defer cancel()

	err := r.Member.CommitBefore(late, r.transit.firstOffsets())
	r.uncommitted = err != nil
	if err == nil {
		return nil
	}

	if ctx.Err() != nil {
		if late.Err() != nil {
			err = fmt.Errorf("it was not acknowledged within %v", stopWait)
		}
		r.Warn(fmt.Errorf("the last commit failed: %w", err))
		return ctx.Err()
	}
	if errors.Is(err, failure.Rejoin) || errors.Is(err, failure.UnknownMember) {
		return nil // a rebalance: the next commit covers the partitions that the member keeps
	}
	return err
}

// outlast returns a context that ends stopWait after ctx does, or after now if ctx is done.
func outlast(ctx context.Context) (context.Context, context.CancelFunc) {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(stopWait, cancel) })
	return late, func() {
		stop()
		cancel()
	}
}
