package kafkaclient

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/stream"
)

// failureCodes maps Kafka errors to transport-independent codes.
var failureCodes = map[*kerr.Error]failure.Code{
	kerr.UnknownTopicOrPartition: failure.UnknownTopic, kerr.UnknownTopicID: failure.UnknownTopic,
	kerr.TopicAlreadyExists: failure.TopicExists,
	kerr.OffsetOutOfRange:   failure.OutOfRange,
	kerr.MessageTooLarge:    failure.TooLarge, kerr.RecordListTooLarge: failure.TooLarge,
	kerr.NotEnoughReplicas: failure.NotEnough, kerr.NotEnoughReplicasAfterAppend: failure.Replication,
	kerr.CorruptMessage:      failure.Damaged,
	kerr.RebalanceInProgress: failure.Rejoin, kerr.IllegalGeneration: failure.Rejoin,
	kerr.UnknownMemberID: failure.UnknownMember, kerr.FencedInstanceID: failure.Fenced,
	kerr.TopicAuthorizationFailed: failure.Unauthorized, kerr.GroupAuthorizationFailed: failure.Unauthorized,
	kerr.ClusterAuthorizationFailed: failure.Unauthorized, kerr.SaslAuthenticationFailed: failure.Unauthorized,
	kerr.InvalidTopicException: failure.BadRequest, kerr.InvalidPartitions: failure.BadRequest, kerr.InvalidReplicationFactor: failure.BadRequest,
	kerr.InvalidConfig: failure.BadRequest, kerr.InvalidRequest: failure.BadRequest, kerr.InvalidRecord: failure.BadRequest,
	kerr.InvalidGroupID: failure.BadRequest, kerr.InvalidSessionTimeout: failure.BadRequest, kerr.InconsistentGroupProtocol: failure.BadRequest,
	kerr.ProducerFenced: failure.Fenced, kerr.InvalidProducerEpoch: failure.Fenced,
	kerr.ConcurrentTransactions: failure.Unavailable, kerr.UnstableOffsetCommit: failure.Undecided, kerr.TransactionalIDAuthorizationFailed: failure.Unauthorized,
	kerr.InvalidTxnState: failure.BadRequest, kerr.InvalidTransactionTimeout: failure.BadRequest, kerr.InvalidProducerIDMapping: failure.BadRequest,
	kerr.GroupIDNotFound: failure.BadRequest, kerr.NonEmptyGroup: failure.BadRequest, kerr.InconsistentTopicID: failure.UnknownTopic,
	kerr.PolicyViolation: failure.BadRequest, kerr.UnsupportedVersion: failure.BadRequest, kerr.GroupMaxSizeReached: failure.BadRequest,
	kerr.InvalidTimestamp: failure.BadRequest,
}

// convertError converts a Kafka or franz-go error to Logbook's transport-independent error type.
func convertError(err error) error {
	switch {
	case err == nil, errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, stream.ErrClosed):
		return err
	case errors.Is(err, kgo.ErrClientClosed):
		return stream.ErrClosed
	}
	if _, ok := errors.AsType[*failure.Error](err); ok {
		return err
	}
	ke, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return err // errors without a Kafka error code, such as network errors, pass through
	}
	code, known := failureCodes[ke]
	if !known && ke.Retriable {
		code, known = failure.Unavailable, true
	}
	if !known {
		code = failure.Internal
	}
	return &failure.Error{Code: code, Message: "kafka: " + ke.Message + ": " + ke.Description, Err: err}
}

// errRetryTimeout is the cause of a context that Options.Patience has ended.
var errRetryTimeout = fmt.Errorf("the retry timeout elapsed: %w", context.DeadlineExceeded)

// asOutage gives the final error of a request the code Unavailable, unless it has a code, the
// client is closed or the caller's own context has ended.
func asOutage(ctx context.Context, err error) error {
	if err == nil || fault.Is[*failure.Error](err) || errors.Is(err, stream.ErrClosed) {
		return err
	}
	if ctx.Err() != nil && context.Cause(ctx) != errRetryTimeout {
		return err
	}
	return fault.Unavailable("the Kafka cluster is unavailable: %w", err)
}

// withDetail converts a Kafka error to Logbook's error type and appends detail, such as the broker's error message, to
// its text.
func withDetail(err error, detail string) error {
	err = convertError(err)
	if e, ok := errors.AsType[*failure.Error](err); ok && detail != "" {
		e.Message += " (" + detail + ")"
	}
	return err
}

func hasCode(err error, code failure.Code) bool {
	e, ok := errors.AsType[*failure.Error](err)
	return ok && e.Code == code
}

func badRequest(message string) error {
	return &failure.Error{Code: failure.BadRequest, Message: message}
}
