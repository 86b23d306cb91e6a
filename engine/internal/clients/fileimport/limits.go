package fileimport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"logbook/engine/record"
	"logbook/engine/topic"
)

// BatchOverhead is an upper bound on the framing of a batch with one record and no headers.
const BatchOverhead = 80

const (
	// defaultBatchBytes is the default max.message.bytes: 1 MiB, and a batch's offset and length.
	defaultBatchBytes = 1<<20 + 12
	// defaultRecordBytes limits a record over Logbook's own protocol, unless the topic allows more
	// than defaultBatchBytes.
	defaultRecordBytes = 1 << 20
)

var (
	// ErrNoKey is the error of Check for a record that a compacted topic would reject.
	ErrNoKey = errors.New("the record has no key, which a compacted topic requires")
	// ErrExpired matches the error of Check for a record that the topic would store, and then delete.
	ErrExpired = errors.New("older than the topic's retention, so the record would be deleted")
)

// Limits predicts which records a topic would reject or delete, so that a file can be checked before any of it is sent.
type Limits struct {
	MaxBatchBytes int
	// MaxKeyBytes is 0 over the Kafka protocol, which limits only a whole batch, with its framing.
	MaxKeyBytes int

	now                         func() time.Time
	needsKey                    bool
	maxAge, maxAhead, retention int64 // in milliseconds
}

// NewLimits returns the limits of a topic with these settings.
func NewLimits(settings topic.Settings, now func() time.Time) Limits {
	l := Limits{MaxBatchBytes: defaultBatchBytes, now: now, needsKey: settings.Compacts(), retention: math.MaxInt64}
	if n, ok := settings.Number("max.message.bytes"); ok {
		l.MaxBatchBytes = int(n)
	}
	limit := func(name string) int64 {
		if ms, ok := settings.Number(name); ok && ms >= 0 && settings["message.timestamp.type"] != "LogAppendTime" {
			return ms
		}
		return math.MaxInt64
	}
	l.maxAge, l.maxAhead = limit("message.timestamp.before.max.ms"), limit("message.timestamp.after.max.ms")
	if !l.needsKey || strings.Contains(settings["cleanup.policy"], "delete") {
		l.retention = limit("retention.ms")
	}
	return l
}

// Check returns an error if the topic would reject r, or if r is already past the topic's retention.
func (l *Limits) Check(r record.Record) error {
	switch largest := l.largestLike(r); {
	case r.Size() > largest:
		return &sizeError{size: r.Size(), limit: largest}
	case l.MaxKeyBytes > 0 && len(r.Key) > l.MaxKeyBytes:
		return fmt.Errorf("the key has %d bytes, over the limit of %d; choose a shorter key", len(r.Key), l.MaxKeyBytes)
	case l.needsKey && r.Key == nil:
		return ErrNoKey
	case !r.HasTimestamp():
		return nil
	}

	switch age := l.now().UnixMilli() - r.Timestamp.UnixMilli(); {
	case age > l.maxAge:
		return &timeError{at: r.Timestamp, problem: errors.New("too old for the topic"),
			remedy: "raise the topic's message.timestamp.before.max.ms"}
	case -age > l.maxAhead:
		return &timeError{at: r.Timestamp, problem: errors.New("too far in the future for the topic"),
			remedy: "raise the topic's message.timestamp.after.max.ms"}
	case age > l.retention:
		return &timeError{at: r.Timestamp, problem: ErrExpired, remedy: "set retention.ms=-1 on the topic"}
	}
	return nil
}

// largestLike returns how many bytes a record like r may have in its key, value and headers. The
// result is exact if r is near that size or above it.
func (l *Limits) largestLike(r record.Record) int {
	switch {
	case l.MaxKeyBytes > 0 && l.MaxBatchBytes > defaultBatchBytes:
		return l.MaxBatchBytes
	case l.MaxKeyBytes > 0:
		return min(l.MaxBatchBytes, defaultRecordBytes)
	}

	framing := BatchOverhead + 2*binary.MaxVarintLen32*len(r.Headers) // at most
	if r.Size()+framing > l.MaxBatchBytes {
		r.Timestamp = time.UnixMilli(0) // any time takes the same space
		if batch, err := record.V2.AppendFrames(nil, []record.Record{r}, record.Encoding{}); err == nil {
			framing = len(batch) - r.Size()
		}
	}
	return l.MaxBatchBytes - framing
}

// timeError means that a topic would not keep a record with this timestamp.
type timeError struct {
	at      time.Time
	problem error
	remedy  string
	reread  string // the remedy if the timestamp was misread
}

func (e *timeError) Error() string {
	text := fmt.Sprintf("timestamp %s is %v; ", formatUTC(e.at), e.problem)
	if e.reread != "" {
		return text + "if that time is wrong, " + e.reread + "; only if it is right, " + e.remedy
	}
	return text + "if that time is right, " + e.remedy
}

func (e *timeError) Unwrap() error { return e.problem }

// sizeError means that a record is too large for a topic.
type sizeError struct {
	size, limit int
	advice      string // another remedy than raising the limit
}

func (e *sizeError) Error() string {
	return fmt.Sprintf("the record has %d bytes, over the topic's limit of %d; %s",
		e.size, max(0, e.limit), strings.TrimPrefix(e.advice+", or raise the topic's max.message.bytes", ", or "))
}

func formatUTC(t time.Time) string { return t.UTC().Format(time.RFC3339) }
