package service

import (
	"fmt"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

// TimestampError reports a record timestamp that is further from the broker's clock than the topic allows.
type TimestampError struct {
	Timestamp time.Time
	Setting   string // name of the violated setting
	Limit     time.Duration
}

func (e *TimestampError) Error() string {
	return fmt.Sprintf("record timestamp %s is out of range: %s allows at most %s from the broker's clock; check that timestamps are in milliseconds",
		e.Timestamp.UTC().Format(time.RFC3339), e.Setting, e.Limit)
}

func (*TimestampError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidTimestamp
}

// enforceTopicConfig checks a produced batch against the topic's size and timestamp limits, requires keys for a
// compacted topic, and applies LogAppendTime. All protocols go through it.
func (s *Service) enforceTopicConfig(name string, set *topicconfig.Config, b *commitlog.Batch) error {
	if limit := set.MaxMessageBytes; int64(b.Largest()) > limit && int64(b.Size()) > limit {
		return &commitlog.TooLargeError{What: "record", Size: b.Largest(), Limit: int(limit)}
	}
	if set.Compact && b.Keyless() {
		return &KeylessError{Topic: name}
	}
	if set.LogAppendTime {
		if f := s.cfg.Log.Format; !b.Stamped() && (f == nil || f == record.V2) { // only v2 record batches (the default format) support LogAppendTime
			b.Stamp(s.now())
		}
		return nil
	}
	return s.checkTimes(b, set.MaxBehind, set.MaxAhead)
}

// KeylessError reports that a record without a key was sent to a compacted topic.
type KeylessError struct{ Topic string }

func (e *KeylessError) Error() string {
	return fmt.Sprintf("topic %q is compacted, so every record needs a key", e.Topic)
}

func (*KeylessError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidRecord
}

// checkTimes rejects a batch with a timestamp too far behind or ahead of the broker's clock.
func (s *Service) checkTimes(b *commitlog.Batch, behind, ahead time.Duration) error {
	oldest, newest := b.Times()
	now := s.now()
	if newest.Sub(now) > ahead {
		return &TimestampError{newest, "message.timestamp.after.max.ms", ahead}
	}
	if !oldest.IsZero() && now.Sub(oldest) > behind {
		return &TimestampError{oldest, "message.timestamp.before.max.ms", behind}
	}
	return nil
}
