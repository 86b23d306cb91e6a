package metadata

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/loglimit"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// segmentBytes is the size of a segment of the metadata log.
const segmentBytes = 1 << 20

// LogName is the directory of the metadata log.
const LogName = "__cluster_metadata"

// Store keeps a broker's metadata log on disk. With the quorum controller, the log holds Raft state. Use a Store from
// one goroutine at a time.
type Store struct {
	dir     string
	opt     commitlog.Options
	journal bool
	log     *commitlog.Log
	live    int // number of live records at the last open or compaction

	retrying atomic.Bool // the last WriteRaftLog failed
}

// DamageError reports that the metadata log is unreadable or corrupt.
type DamageError struct {
	Dir string
	Err error
}

func (e *DamageError) Error() string {
	s := fmt.Sprintf("metadata: cannot read the metadata log in %s: %v", e.Dir, e.Err)
	if _, corrupt := errors.AsType[*commitlog.CorruptionError](e.Err); corrupt {
		return s
	}
	if _, refused := errors.AsType[*fs.PathError](e.Err); refused {
		return s + "; nothing was changed: fix the file system error and restart"
	}
	return s + "; nothing was changed: " + disk.MetadataLossAdvice
}

func (*DamageError) Fault() (failure.Code, fault.Number) { return failure.Damaged, 0 }

func (e *DamageError) Unwrap() error { return e.Err }

// UnsettledError reports a failed write whose records may or may not be present after a restart. The next write
// reopens the log first.
type UnsettledError struct {
	Dir string
	Err error
}

func (e *UnsettledError) Error() string {
	return fmt.Sprintf("metadata: writing a change to %s failed, and it may or may not take effect: %v; repair the disk and try again", e.Dir, e.Err)
}

func (*UnsettledError) Fault() (failure.Code, fault.Number) { return failure.Unavailable, 0 }

func (e *UnsettledError) Unwrap() error { return e.Err }

// OpenStore opens the metadata log in a directory, or creates it.
//
// Errors: *DamageError, *commitlog.LockedError (another process has it open).
func OpenStore(dir string, opt commitlog.Options) (*Store, *Image, error) {
	s := newStore(dir, opt)
	var image *Image
	err := s.open(func(l *commitlog.Log) (err error) {
		if image, err = loadImage(l); err == nil {
			s.live = len(image.Records())
		}
		return err
	})
	return s, image, err
}

// OpenRaftLog opens the metadata log and returns its raw records, for a controller that stores its own format there,
// such as Raft state. The Store neither decodes nor compacts these records. Use WriteRaftLog to add more.
//
// Errors: *DamageError, *commitlog.LockedError (another process has it open).
func OpenRaftLog(dir string, opt commitlog.Options) (*Store, []record.Record, error) {
	s := newStore(dir, opt)
	s.journal = true
	var all []record.Record
	err := s.open(func(l *commitlog.Log) error {
		for r, err := range l.Records(l.StartOffset()) {
			if err != nil {
				return err
			}
			if bytes.ContainsRune(r.Key, '/') {
				return fmt.Errorf("%w: it is not a Raft log; set LOGBOOK_CONTROLLER back to its previous value (manual or first-alive), or use another data directory",
					ErrOtherController)
			}
			all = append(all, r)
		}
		return nil
	})
	return s, all, err
}

// ErrOtherController means that the log was written by a different controller implementation.
var ErrOtherController = fault.New(failure.Internal, 0, "the metadata log was written by a different controller type than the one configured")

func newStore(dir string, opt commitlog.Options) *Store {
	opt.Format = record.V2
	if opt.SegmentBytes == 0 || opt.SegmentBytes > segmentBytes {
		opt.SegmentBytes = segmentBytes
	}
	opt.MaxRecordBytes, opt.MaxBatchBytes = 64<<20, 128<<20 // large enough for a snapshot of all metadata
	opt.Committer = nil                                     // fsync the metadata log on its own, so that it does not wait for partition logs

	s := &Store{dir: dir, opt: opt}
	if opt.Logger != nil {
		// The controller retries a failed write every second, and each attempt would log the same lines.
		s.opt.Logger = loglimit.Mute(opt.Logger, s.retrying.Load)
	}
	return s
}

// open opens the metadata log and calls readLog to load its contents.
func (s *Store) open(readLog func(*commitlog.Log) error) error {
	l, err := commitlog.Open(s.dir, s.opt)
	if err != nil {
		if _, locked := errors.AsType[*commitlog.LockedError](err); locked {
			return err
		}
		return &DamageError{Dir: s.dir, Err: err}
	}
	// If crash recovery could not write to the disk, the log opens read-only and may omit its last records. Fail instead
	// of loading incomplete metadata, because other brokers may already have applied those records.
	if err := l.Usable(); err != nil {
		return fmt.Errorf("metadata: cannot recover the metadata log in %s while the disk rejects writes: %w", s.dir, errors.Join(err, l.Close()))
	}
	err = readLog(l)
	if errors.Is(err, ErrOtherController) {
		return fmt.Errorf("metadata: cannot open %s: %w", s.dir, errors.Join(err, l.Close()))
	}
	if err != nil {
		return &DamageError{Dir: s.dir, Err: errors.Join(err, l.Close())}
	}
	s.log = l
	return nil
}

// loadImage reads the metadata log into an image, using the last record of each key.
func loadImage(l *commitlog.Log) (*Image, error) {
	last := map[string]Record{}
	var order []string
	for in, err := range l.Records(l.StartOffset()) {
		if err != nil {
			return nil, err
		}
		if !bytes.ContainsRune(in.Key, '/') {
			return nil, fmt.Errorf("%w: it is the quorum controller's Raft log; set LOGBOOK_CONTROLLER to quorum, or choose another data directory",
				ErrOtherController)
		}
		r, err := decode(in)
		if err != nil {
			return nil, fmt.Errorf("invalid metadata record at offset %d: %w", in.Offset, err)
		}
		if _, known := last[r.key()]; !known {
			order = append(order, r.key())
		}
		last[r.key()] = r
	}
	var brokers, topics, rest []Record
	byName := map[string]*TopicRecord{}
	for _, key := range order {
		switch r := last[key]; {
		case r.Broker != nil:
			brokers = append(brokers, r)
		case r.Topic != nil:
			topics = append(topics, r)
			byName[r.Topic.Name] = r.Topic
		default:
			rest = append(rest, r)
		}
	}
	rest = slices.DeleteFunc(rest, func(r Record) bool { // drop partitions of deleted or recreated topics
		p := r.Partition
		if p == nil {
			return false
		}
		t := byName[p.Topic]
		return t != nil && (t.Deleted || p.TopicID != topic.ID{} && p.TopicID != t.ID)
	})
	return new(Image).Apply(append(append(brokers, topics...), rest...)...)
}

// Append stores records atomically and returns when they are durable.
//
// Errors: *UnsettledError; after any other error, nothing was stored.
func (s *Store) Append(records []Record) error {
	err := s.writeRecords(records)
	if err == nil && len(records) > 0 {
		s.maybeRewrite()
	}
	return err
}

func (s *Store) writeRecords(records []Record) error {
	encoded := make([]record.Record, len(records))
	for i, r := range records {
		var err error
		if encoded[i], err = r.encode(); err != nil {
			return err
		}
	}
	return s.write(encoded)
}

// WriteRaftLog atomically stores records in the controller's own format, such as Raft state, and returns when they are
// durable. If whole is true, they replace all earlier records.
//
// Errors: *UnsettledError if the outcome is unknown; after any other error, nothing was stored.
func (s *Store) WriteRaftLog(records []record.Record, whole bool) error {
	err := s.write(records)
	s.retrying.Store(err != nil)
	if err != nil {
		return err
	}
	if !whole {
		return nil
	}
	first := s.log.EndOffset() - int64(len(records))
	if err := s.log.AdvanceLogStart(first); err != nil && s.opt.Logger != nil {
		s.opt.Logger.Warn("cannot trim the metadata log after a snapshot", "dir", s.dir, "error", err)
	}
	return nil
}

func (s *Store) write(encoded []record.Record) error {
	if len(encoded) == 0 {
		return nil
	}
	if err := s.reopenIfFailed(); err != nil {
		return fmt.Errorf("metadata: cannot reopen the log after a disk error: %w", err)
	}
	end := s.log.EndOffset()
	_, err := s.log.Append(encoded...)
	if _, poisoned := errors.AsType[*commitlog.PoisonedError](err); poisoned {
		return s.resolveFailedWrite(end+int64(len(encoded)), err)
	}
	return err
}

// reopenIfFailed reopens the log if a failed write has left it unusable.
func (s *Store) reopenIfFailed() error {
	if s.log != nil {
		if s.log.Usable() == nil {
			return nil
		}
		_ = s.log.Close() // Close would only return the earlier write error again
		s.log = nil
	}
	return s.open(func(l *commitlog.Log) error {
		if s.journal {
			return l.Verify()
		}
		_, err := loadImage(l)
		return err
	})
}

// resolveFailedWrite reopens the log after a failed write, and returns nil if the records reached the disk anyway.
func (s *Store) resolveFailedWrite(end int64, failed error) error {
	if err := s.reopenIfFailed(); err != nil {
		return &UnsettledError{Dir: s.dir, Err: failed}
	}
	if s.log.EndOffset() >= end {
		return nil
	}
	return fmt.Errorf("metadata: the change was not applied because the write failed: %w", failed)
}

// compactAfter is the minimum number of obsolete records at which the log is rewritten.
const compactAfter = 4000

func (s *Store) maybeRewrite() {
	size := int(s.log.EndOffset() - s.log.StartOffset())
	if size < 2*s.live+compactAfter {
		return
	}
	// Raise the compaction threshold first, so that a failed compaction is not retried until the log has doubled.
	s.live = size
	if err := s.rewrite(); err != nil && s.opt.Logger != nil {
		s.opt.Logger.Warn("the metadata log could not be compacted", "dir", s.dir, "error", err)
	}
}

// rewrite compacts the log by appending a full copy of the current metadata and deleting all earlier records. Unlike
// compaction by key, this also removes the records of deleted topics. A crash at any point is safe, because the
// appended records only repeat existing state.
func (s *Store) rewrite() error {
	image, err := loadImage(s.log)
	if err != nil {
		return err
	}
	first, records := s.log.EndOffset(), image.Records()
	for chunk := range slices.Chunk(records, 1000) {
		if err := s.writeRecords(chunk); err != nil {
			return err
		}
	}
	s.live = len(records)
	return s.log.AdvanceLogStart(first)
}

// Position says how far a metadata log has got.
type Position struct {
	Log uint64 `json:"log_id"` // see commitlog.Log.ID
	End int64  `json:"end_offset"`
}

// Position returns the end of the log. Call it only after the Store was opened or a write succeeded.
func (s *Store) Position() Position {
	if s.log == nil {
		return Position{} // a compaction has failed after the write
	}
	return Position{Log: s.log.ID(), End: s.log.EndOffset()}
}

// Close closes the log.
func (s *Store) Close() error {
	if s.log == nil {
		return nil
	}
	return s.log.Close()
}

// WasClosedCleanly reports whether the process that last had the log open closed it.
func (s *Store) WasClosedCleanly() bool { return s.log != nil && s.log.Recovery().Clean }
