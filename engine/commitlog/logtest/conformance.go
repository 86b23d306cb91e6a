package logtest

import (
	"bytes"
	"errors"
	"fmt"
	"iter"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Log is the interface that TestLog exercises. *commitlog.Log implements it.
type Log interface {
	Append(records ...record.Record) (commitlog.Appended, error)
	Read(offset int64) (record.Record, error)
	Records(from int64) iter.Seq2[record.Record, error]
	StartOffset() int64
	EndOffset() int64
	Close() error
}

// Opener opens or creates the log in dir. The suite calls it repeatedly, after simulated restarts and crashes.
type Opener func(fsys vfs.FS, dir string) (Log, error)

// Traits lists the features that the log under test does not support.
type Traits struct {
	NoKeys    bool // the log does not store record keys
	NoHeaders bool // the log does not store record headers
	NilEmpty  bool // the log does not distinguish a nil key or value from an empty one
	// SyncsNothing is true if the log does not fsync its appends. The suite then skips the power failure checks.
	SyncsNothing bool
}

// TestLog runs the conformance suite and returns all failures, joined.
func TestLog(open Opener, traits Traits) error {
	var problems []error
	for _, c := range Checks(open, traits) {
		if err := c.Run(); err != nil {
			problems = append(problems, fmt.Errorf("failed conformance check %s: %w", c.Name, err))
		}
	}
	return errors.Join(problems...)
}

// Check is one test of the conformance suite.
type Check struct {
	Name   string
	Faults bool // the check injects a kill, a power failure or an I/O error
	Run    func() error
}

// Checks returns the individual checks of TestLog, so that callers can report on each.
func Checks(open Opener, traits Traits) []Check {
	s := &suite{open: open, traits: traits}
	checks := []Check{
		{"offsets", false, s.checkOffsets},
		{"contents", false, s.checkContents},
		{"bounds", false, s.checkBounds},
		{"restart", false, s.checkRestart},
		{"kill", true, s.checkKill},
		{"power failure", true, s.checkPowerFailure},
		{"torn tail", true, s.checkTornTail},
		{"every crash", true, s.checkEveryCrash},
		{"failing disk", true, s.checkFailingDisk},
	}
	for i, c := range checks {
		checks[i].Run = func() error { return s.catchPanic(c.Run) }
	}
	return checks
}

type suite struct {
	open   Opener
	traits Traits
}

// catchPanic turns a panic in the log under test into an error.
func (s *suite) catchPanic(run func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("the log under test panicked: %v", v)
		}
	}()
	return run()
}

const dir = "log"

// sample returns the i-th test record. Sizes vary, and most records have keys if the log supports them.
func (s *suite) sample(i int) record.Record {
	r := record.Record{Value: bytes.Repeat(fmt.Appendf(nil, "record %d ", i), 1+i%5)}
	if !s.traits.NoKeys && i%3 > 0 {
		r.Key = fmt.Appendf(nil, "key %d", i%7)
	}
	return r
}

func (s *suite) samePayload(want, got record.Record) bool {
	return bytes.Equal(want.Key, got.Key) && bytes.Equal(want.Value, got.Value)
}

// appendSamples appends the test records numbered [from, to) and checks their offsets.
func (s *suite) appendSamples(l Log, from, to int) error {
	for i := from; i < to; i++ {
		at, err := l.Append(s.sample(i))
		if err != nil {
			return fmt.Errorf("appending test record %d: %w", i, err)
		}
		if at.BaseOffset != int64(i) || at.LastOffset != int64(i) {
			return fmt.Errorf("appending one record at log end offset %d got offsets %d to %d, want only offset %d", i, at.BaseOffset, at.LastOffset, i)
		}
	}
	return nil
}

// openWithSamples opens a log and appends the first n test records.
func (s *suite) openWithSamples(disk vfs.FS, n int) (Log, error) {
	l, err := s.open(disk, dir)
	if err != nil {
		return nil, err
	}
	return l, s.appendSamples(l, 0, n)
}

// verifySamples checks that l holds exactly the first n test records.
func (s *suite) verifySamples(l Log, n int) error {
	if got := l.EndOffset(); got != int64(n) {
		return fmt.Errorf("the log end offset is %d, want %d", got, n)
	}
	i := 0
	for r, err := range l.Records(0) {
		if err != nil {
			return fmt.Errorf("reading record %d: %w", i, err)
		}
		if r.Offset != int64(i) || !s.samePayload(s.sample(i), r) {
			return fmt.Errorf("record %d differs from what was appended: read back offset %d, key %q, value %q", i, r.Offset, r.Key, r.Value)
		}
		i++
	}
	if i != n {
		return fmt.Errorf("reading the whole log returned %d records, want %d", i, n)
	}
	return nil
}

func (s *suite) checkOffsets() error {
	l, err := s.open(vfs.NewMem(), dir)
	if err != nil {
		return err
	}
	defer l.Close()
	if l.StartOffset() != 0 || l.EndOffset() != 0 {
		return fmt.Errorf("a new log has start offset %d and end offset %d, want 0 and 0", l.StartOffset(), l.EndOffset())
	}
	if err := s.appendSamples(l, 0, 50); err != nil {
		return err
	}
	at, err := l.Append(s.sample(50), s.sample(51), s.sample(52))
	if err != nil {
		return err
	}
	if at.BaseOffset != 50 || at.LastOffset != 52 {
		return fmt.Errorf("a batch of three records got offsets %d to %d, want 50 to 52", at.BaseOffset, at.LastOffset)
	}
	return s.verifySamples(l, 53)
}

func (s *suite) checkContents() error {
	l, err := s.open(vfs.NewMem(), dir)
	if err != nil {
		return err
	}
	defer l.Close()
	records := []record.Record{{Value: []byte{}}, {Value: []byte{0}}, {Value: bytes.Repeat([]byte{0xff}, 5000)}, {}}
	if !s.traits.NoKeys {
		records = append(records, record.Record{Key: []byte{}, Value: []byte("v")}, record.Record{Key: []byte("k")})
	}
	if !s.traits.NoHeaders {
		records = append(records, record.Record{Headers: []record.Header{{Key: "a", Value: []byte("1")}, {Key: "a"}}})
	}
	for i, r := range records {
		at, err := l.Append(r)
		if err != nil {
			return fmt.Errorf("appending test record %d: %w", i, err)
		}
		got, err := l.Read(at.BaseOffset)
		if err != nil {
			return fmt.Errorf("reading back test record %d: %w", i, err)
		}
		r.Offset, r.Timestamp = at.BaseOffset, at.Timestamp
		if s.traits.NilEmpty {
			r.Key, got.Key = append([]byte{}, r.Key...), append([]byte{}, got.Key...)
			r.Value, got.Value = append([]byte{}, r.Value...), append([]byte{}, got.Value...)
		}
		if !r.Equal(got) {
			return fmt.Errorf("record %d was appended as %+v and reads back as %+v", i, r, got)
		}
	}
	return nil
}

func (s *suite) checkBounds() error {
	l, err := s.openWithSamples(vfs.NewMem(), 5)
	if err != nil {
		return err
	}
	defer l.Close()
	for _, offset := range []int64{-1, 5, 6, 1 << 40} {
		if r, err := l.Read(offset); err == nil {
			return fmt.Errorf("reading offset %d of a log with 5 records returned %+v, want an error", offset, r)
		}
	}
	for r, err := range l.Records(5) {
		return fmt.Errorf("reading from the log end offset returned %+v, %v; want no records", r, err)
	}
	return nil
}

func (s *suite) checkRestart() error {
	disk := vfs.NewMem()
	for n := 0; n < 60; n += 20 {
		l, err := s.open(disk, dir)
		if err != nil {
			return fmt.Errorf("opening a log that holds %d records: %w", n, err)
		}
		if err := s.verifySamples(l, n); err != nil {
			return err
		}
		if err := s.appendSamples(l, n, n+20); err != nil {
			return err
		}
		if err := l.Close(); err != nil {
			return fmt.Errorf("closing a log that holds %d records: %w", n+20, err)
		}
	}
	return nil
}
