package record

import (
	"errors"
	"fmt"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// Sentinel errors for invalid frames. A *FrameError wraps one of them.
var (
	// ErrIncomplete means that the input ends before the frame does.
	ErrIncomplete = fault.New(failure.BadRequest, fault.CorruptMessage, "frame is truncated")
	// ErrMalformed means that a field has an invalid value.
	ErrMalformed = errors.New("frame is malformed")
	// ErrChecksum means that a batch's CRC-32C does not match its contents.
	ErrChecksum = fault.New(failure.BadRequest, fault.CorruptMessage, "checksum does not match")
	// ErrUnsupported means that a record needs a feature that the record format lacks, or a compression codec that is not
	// registered.
	ErrUnsupported = errors.New("not supported by the record format")
	// ErrTooLarge means that a length field or a decompressed batch exceeds its limit.
	ErrTooLarge = errors.New("record or batch is too large")
)

// FrameError describes an invalid field in a frame.
type FrameError struct {
	Version Version
	Field   string // name of the invalid field
	At      int    // byte position in the frame
	Reason  string
	Err     error // ErrIncomplete, ErrMalformed, ErrChecksum, ErrUnsupported or ErrTooLarge
}

func (e *FrameError) Error() string {
	return fmt.Sprintf("format %d: %s at byte %d: %s: %v", e.Version, e.Field, e.At, e.Reason, e.Err)
}

func (e *FrameError) Fault() (failure.Code, fault.Number) {
	if errors.Is(e.Err, ErrChecksum) || errors.Is(e.Err, ErrIncomplete) {
		return failure.BadRequest, fault.CorruptMessage
	}
	return failure.BadRequest, fault.InvalidRecord
}

func (e *FrameError) Unwrap() error { return e.Err }

func frameError(v Version, field string, at int, err error, reason string, args ...any) error {
	return &FrameError{Version: v, Field: field, At: at, Reason: fmt.Sprintf(reason, args...), Err: err}
}
