package fileimport

import (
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

// Limits predicts which records a topic would reject or delete, so that a file can be checked before any of it is sent.
type Limits struct {
	MaxBatchBytes int
	MaxKeyBytes   int // 0 if only the batch size limits a key

	now                         func() time.Time
	needsKey                    bool
	maxAge, maxAhead, retention int64 // in milliseconds
}

// NewLimits returns the limits of a topic with these settings.
func NewLimits(settings topic.Settings, now func() time.Time) Limits {
	l := Limits{MaxBatchBytes: 1 << 20, now: now, needsKey: settings.Compacts(), retention: math.MaxInt64}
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
	switch age := l.now().UnixMilli() - r.Timestamp.UnixMilli(); {
	case r.Size()+BatchOverhead > l.MaxBatchBytes:
		return &sizeError{size: r.Size(), limit: l.MaxBatchBytes}
	case l.MaxKeyBytes > 0 && len(r.Key) > l.MaxKeyBytes:
		return fmt.Errorf("the key has %d bytes, over the limit of %d; choose a shorter key", len(r.Key), l.MaxKeyBytes)
	case l.needsKey && r.Key == nil:
		return errors.New("the record has no key, which a compacted topic requires")
	case r.Timestamp.IsZero():
		return nil
	case age > l.retention:
		return &timeError{at: r.Timestamp, remedy: "set retention.ms=-1 on the topic",
			problem: "older than the topic's retention, so the record would be deleted"}
	case age > l.maxAge:
		return &timeError{at: r.Timestamp, problem: "too old for the topic",
			remedy: "raise the topic's message.timestamp.before.max.ms"}
	case -age > l.maxAhead:
		return &timeError{at: r.Timestamp, problem: "too far in the future for the topic",
			remedy: "raise the topic's message.timestamp.after.max.ms"}
	}
	return nil
}

// timeError means that a topic would not keep a record with this timestamp.
type timeError struct {
	at              time.Time
	problem, remedy string
	reread          string // the remedy if the timestamp was misread
}

func (e *timeError) Error() string {
	text := fmt.Sprintf("timestamp %s is %s; ", formatUTC(e.at), e.problem)
	if e.reread != "" {
		return text + "if that time is wrong, " + e.reread + "; only if it is right, " + e.remedy
	}
	return text + "if that time is right, " + e.remedy
}

// sizeError means that a record does not fit in a batch.
type sizeError struct {
	size, limit int
	advice      string // another remedy than raising the limit
}

func (e *sizeError) Error() string {
	return fmt.Sprintf("the record has %d bytes and does not fit in a batch of %d bytes; %s",
		e.size, e.limit, strings.TrimPrefix(e.advice+", or raise the topic's max.message.bytes", ", or "))
}

func formatUTC(t time.Time) string { return t.UTC().Format(time.RFC3339) }
