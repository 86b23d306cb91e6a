// Package fault maps engine errors to the codes that clients see: a failure.Code and, if that code's default mapping
// does not fit, a specific Kafka error code.
//
// An error type declares its codes with a method:
//
//	func (*KeylessError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, fault.InvalidRecord }
//
// A sentinel error declares them with New. A test checks that every exported engine error has a code.
package fault

import (
	"context"
	"errors"
	"fmt"

	"logbook/engine/failure"
)

// Number is a Kafka protocol error code. Zero selects the default Kafka code for the error's failure.Code.
type Number int16

// These are the Kafka error codes that an error can declare explicitly. Other errors get a default code from package
// kafka.
const (
	CorruptMessage                     Number = 2
	NotLeaderForPartition              Number = 6
	InvalidTopicException              Number = 17
	NotEnoughReplicasAfterAppend       Number = 20
	IllegalGeneration                  Number = 22
	InconsistentGroupProtocol          Number = 23
	InvalidGroupID                     Number = 24
	UnknownMemberID                    Number = 25
	InvalidSessionTimeout              Number = 26
	RebalanceInProgress                Number = 27
	InvalidTimestamp                   Number = 32
	UnsupportedSaslMechanism           Number = 33
	UnsupportedVersion                 Number = 35
	InvalidPartitions                  Number = 37
	InvalidReplicaAssignment           Number = 39
	InvalidConfig                      Number = 40
	InvalidRequest                     Number = 42
	PolicyViolation                    Number = 44
	OutOfOrderSequenceNumber           Number = 45
	InvalidProducerEpoch               Number = 47
	InvalidTxnState                    Number = 48
	InvalidProducerIDMapping           Number = 49
	InvalidTransactionTimeout          Number = 50
	ConcurrentTransactions             Number = 51
	TransactionalIDAuthorizationFailed Number = 53
	SecurityDisabled                   Number = 54
	KafkaStorageError                  Number = 56
	UnknownProducerID                  Number = 59
	NonEmptyGroup                      Number = 68
	GroupIDNotFound                    Number = 69
	UnknownLeaderEpoch                 Number = 75
	OffsetNotAvailable                 Number = 78
	MemberIDRequired                   Number = 79
	PreferredLeaderNotAvailable        Number = 80
	GroupMaxSizeReached                Number = 81
	FencedInstanceID                   Number = 82
	NoReassignmentInProgress           Number = 85
	InvalidRecord                      Number = 87
	ProducerFenced                     Number = 90
	ResourceNotFound                   Number = 91
	UnacceptableCredential             Number = 93
	TransactionalIDNotFound            Number = 105
	FencedMemberEpoch                  Number = 110
	UnreleasedInstanceID               Number = 111
	UnsupportedAssignor                Number = 112
	StaleMemberEpoch                   Number = 113
	InvalidRecordState                 Number = 121
	InvalidRegularExpression           Number = 128
)

type sentinel struct {
	code   failure.Code
	number Number
	text   string
}

func (e *sentinel) Error() string { return e.text }

func (e *sentinel) Fault() (failure.Code, Number) { return e.code, e.number }

// New returns a sentinel error with the given codes and message.
func New(code failure.Code, number Number, text string) error { return &sentinel{code, number, text} }

// Of returns the Logbook error code and the Kafka error code of err. Each comes from the outermost error in err's tree
// that declares one, except that failure.Damaged (corruption) anywhere in the tree overrides other Logbook codes.
//
// If no error declares a code, Of returns failure.Unavailable for a context error and failure.Internal for the rest.
func Of(err error) (failure.Code, Number) {
	var code failure.Code
	var number Number
	walkFaults(err, func(c failure.Code, n Number) {
		if code == "" || c == failure.Damaged {
			code = c
		}
		if number == 0 {
			number = n
		}
	})
	switch {
	case code != "":
		return code, number
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return failure.Unavailable, 0
	}
	return failure.Internal, 0
}

// walkFaults calls visit for each error in err's tree that has a Fault method, in the order of errors.Is.
func walkFaults(err error, visit func(failure.Code, Number)) {
	if f, ok := err.(interface {
		Fault() (failure.Code, Number)
	}); ok {
		visit(f.Fault())
	}
	switch x := err.(type) {
	case interface{ Unwrap() error }:
		walkFaults(x.Unwrap(), visit)
	case interface{ Unwrap() []error }:
		for _, e := range x.Unwrap() {
			walkFaults(e, visit)
		}
	}
}

// BadRequest returns a failure.BadRequest error, which is not retriable, with a formatted message.
func BadRequest(format string, args ...any) *failure.Error {
	return &failure.Error{Code: failure.BadRequest, Message: fmt.Sprintf(format, args...)}
}

// Unavailable returns a failure.Unavailable error, which is retriable, with a formatted message. As in fmt.Errorf, %w
// wraps the cause.
func Unavailable(format string, args ...any) *failure.Error {
	err := fmt.Errorf(format, args...)
	return &failure.Error{Code: failure.Unavailable, Message: err.Error(), Err: errors.Unwrap(err)}
}

// From reconstructs an error received from another broker. It returns nil if code is empty.
func From(code failure.Code, message string) error {
	if code == "" {
		return nil
	}
	return &failure.Error{Code: code, Message: message}
}

// Is reports whether err's tree contains an error of type E.
func Is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
