package commitlog

import (
	"fmt"
	"log/slog"
	"time"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Options configure a log. The zero value is usable.
type Options struct {
	// FS is the file system. The default is vfs.OS.
	FS vfs.FS
	// Now is the clock for default timestamps, retention and compaction. The default is time.Now.
	Now func() time.Time
	// AfterFunc schedules f to run after d, and must return before f runs. The log uses it to schedule background fsyncs.
	// The default is time.AfterFunc; a simulation supplies its own.
	AfterFunc func(d time.Duration, f func()) interface{ Stop() bool }
	// Logger receives recovery events and I/O failures. By default they are discarded.
	Logger *slog.Logger
	// Committer batches the fsyncs of concurrent appends (group commit). Several logs can share one; by default each log
	// has its own.
	Committer *Committer

	// Guard is the path of another log's lock file, which then guards this log too. Sharing a lock saves a file
	// descriptor per log. The log that owns the lock must stay open for as long as this one.
	//
	// The path is saved on disk, so a later Open without Guard still takes the shared lock. That Open also replays the
	// write-ahead journal (vfs.Journal), if the owner's parent directory has one.
	Guard string

	// Format is the on-disk record format. The default for a new log is record.V2, Kafka's record batch format. For an
	// existing log, Format must be nil or match the log's format.
	Format record.Format
	// Compression is the codec for batches that Append encodes. It applies only to Kafka's v2 record batch format.
	Compression record.Compression

	// Recovery selects how Open handles a torn tail.
	Recovery RecoveryPolicy
	// Verify makes Open read and check every frame, not only those that may be unsynced.
	Verify bool

	// Sync selects when appends are fsynced.
	Sync SyncPolicy
	// SyncEvery is the longest that written bytes stay unsynced under SyncInterval; the default is 100 ms.
	SyncEvery time.Duration
	// Unsynced, if set, returns how much data may be acknowledged before it is fsynced, like Kafka's flush.messages and
	// flush.ms. It is called on every write, by one goroutine at a time, and must not call the log.
	//
	// It applies only to a log of v2 record batches with the SyncAlways policy. Transaction markers always wait for the
	// fsync.
	Unsynced func() Unsynced

	// SegmentBytes is the size at which a segment rolls; the default is 64 MiB.
	SegmentBytes int64
	// IndexBytes is the distance between index entries; the default is 4 KiB.
	IndexBytes int64
	// CheckpointBytes is the number of appended bytes after which the log saves the active segment's index and makes its
	// sync mark durable; the default is 16 MiB.
	CheckpointBytes int64
	// CompactionBytes limits the memory of compaction's offset map; the default is 128 MiB, enough for 1.5 million keys.
	// A log with more keys takes several passes.
	CompactionBytes int64

	// MaxRecordBytes limits a record's key, value and headers together; the default is 1 MiB.
	MaxRecordBytes int
	// MaxKeyBytes limits the size of a key; the default is 64 KiB.
	MaxKeyBytes int
	// MaxBatchBytes limits the encoded size of one append; the default is 32 MiB.
	MaxBatchBytes int
}

// RecoveryPolicy selects how Open handles a torn tail: invalid bytes beyond the sync mark. Corruption
// before that position is always an error.
type RecoveryPolicy int

const (
	// TruncateTail makes Open truncate a torn tail and report it in Log.Recovery.
	TruncateTail RecoveryPolicy = iota
	// Strict makes Open return a CorruptionError for a torn tail and change nothing on disk.
	Strict
)

// SyncPolicy selects when appends are fsynced.
type SyncPolicy int

const (
	// SyncAlways acknowledges an append after the fsync.
	SyncAlways SyncPolicy = iota
	// SyncInterval acknowledges an append after the write and fsyncs within Options.SyncEvery. A power failure can lose
	// the records acknowledged in that interval.
	SyncInterval
	// SyncOS acknowledges an append after the write and leaves writeback to the operating system.
	SyncOS
)

func orOS(fsys vfs.FS) vfs.FS {
	if fsys == nil {
		return vfs.OS
	}
	return fsys
}

// Check validates the options as Open does, without touching the disk.
func (o Options) Check() error {
	_, err := o.withDefaults()
	return err
}

func (o Options) withDefaults() (Options, error) {
	o.FS = orOS(o.FS)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Committer == nil {
		o.Committer = NewCommitter()
	}
	setDefault(&o.SyncEvery, 100*time.Millisecond)
	setDefault(&o.SegmentBytes, DefaultSegmentBytes)
	setDefault(&o.IndexBytes, 4<<10)
	setDefault(&o.CheckpointBytes, 16<<20)
	setDefault(&o.CompactionBytes, 128<<20)
	limits := Limits{o.MaxRecordBytes, o.MaxKeyBytes, o.MaxBatchBytes}.withDefaults()
	o.MaxRecordBytes, o.MaxKeyBytes, o.MaxBatchBytes = limits.MaxRecordBytes, limits.MaxKeyBytes, limits.MaxBatchBytes
	for _, x := range []struct {
		name  string
		value int64
	}{
		{"SyncEvery", int64(o.SyncEvery)}, {"SegmentBytes", o.SegmentBytes}, {"IndexBytes", o.IndexBytes},
		{"CheckpointBytes", o.CheckpointBytes},
		{"CompactionBytes", o.CompactionBytes}, {"MaxRecordBytes", int64(o.MaxRecordBytes)},
		{"MaxKeyBytes", int64(o.MaxKeyBytes)}, {"MaxBatchBytes", int64(o.MaxBatchBytes)},
	} {
		if x.value < 0 {
			return o, fmt.Errorf("commitlog: Options.%s is %d, which is negative; leave it 0 for the default", x.name, x.value)
		}
	}
	switch {
	case o.SegmentBytes > maxSegmentBytes:
		return o, fmt.Errorf("commitlog: SegmentBytes is %d, which exceeds the maximum of %d",
			o.SegmentBytes, int64(maxSegmentBytes))
	case o.Recovery != TruncateTail && o.Recovery != Strict:
		return o, fmt.Errorf("commitlog: unknown recovery policy %d", o.Recovery)
	case o.Sync < SyncAlways || o.Sync > SyncOS:
		return o, fmt.Errorf("commitlog: unknown sync policy %d", o.Sync)
	}
	return o, nil
}

// DefaultSegmentBytes is the default for Options.SegmentBytes.
const DefaultSegmentBytes = 64 << 20

// maxSegmentBytes is the upper limit for Options.SegmentBytes. It keeps file positions within 31 bits, even if a
// segment's last frame extends past the limit.
const maxSegmentBytes = 1 << 30

func setDefault[T ~int | ~int64](v *T, d T) {
	if *v == 0 {
		*v = d
	}
}
