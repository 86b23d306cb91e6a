package kafka

import (
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/share"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// Java's consumer handles only certain fetch errors and throws an exception on any other.
func TestFetchErrorsAreKnownToConsumers(t *testing.T) {
	known := map[int16]bool{0: true, kerr.UnknownServerError.Code: true}
	for _, e := range allowedFetchErrors {
		known[e.Code] = true
	}
	assert.True(t, known[fetchErrorCode(nil)])
	for code := range defaultErrors {
		n := fetchErrorCode(&failure.Error{Code: code})
		assert.True(t, known[n], "%s is answered with %v", code, kerr.ErrorForCode(n))
	}
	for err, want := range map[error]*kerr.Error{
		&failure.Error{Code: failure.Unavailable}: kerr.NotLeaderForPartition,
		&failure.Error{Code: failure.OutOfRange}:  kerr.OffsetOutOfRange,
		service.ErrClosed:                         kerr.NotLeaderForPartition,
		node.ErrOpening:                           kerr.NotLeaderForPartition,
	} {
		assert.Equal(t, want.Code, fetchErrorCode(err), "%v", err)
	}
}

// A failure of the coordinator's own log must send a client back to FindCoordinator.
func TestCoordinatorErrorCodes(t *testing.T) {
	for err, want := range map[error]error{
		&failure.Error{Code: failure.NotLeader}:   kerr.NotCoordinator,
		&failure.Error{Code: failure.Damaged}:     kerr.NotCoordinator,
		&node.NoReplicaError{}:                    kerr.NotCoordinator,
		&commitlog.PoisonedError{}:                kerr.NotCoordinator,
		replica.ErrLeadershipLost:                 kerr.NotCoordinator,
		&failure.Error{Code: failure.NotEnough}:   kerr.CoordinatorNotAvailable,
		&failure.Error{Code: failure.Replication}: kerr.CoordinatorNotAvailable,
		&failure.Error{Code: failure.Unavailable}: kerr.CoordinatorNotAvailable,
		service.ErrClosed:                         kerr.CoordinatorNotAvailable,

		// These are about the request, and keep their codes.
		&failure.Error{Code: failure.UnknownTopic}: kerr.UnknownTopicOrPartition,
		transaction.ErrFenced:                      kerr.ProducerFenced,
		transaction.ErrState:                       kerr.InvalidTxnState,
		nil:                                        nil,
	} {
		assert.Equal(t, want, kerr.ErrorForCode(coordinatorErrorCode(err)), "%#v", err)
	}
}

// Each engine error must map to the right Kafka error code, because clients use the code to decide how to recover.
func TestErrorCodes(t *testing.T) {
	for _, c := range []struct {
		err  error
		want *kerr.Error
	}{
		{transaction.ErrBusy, kerr.ConcurrentTransactions},
		{transaction.ErrFenced, kerr.ProducerFenced},
		{transaction.ErrUnknownProducer, kerr.InvalidProducerIDMapping},
		{transaction.ErrState, kerr.InvalidTxnState},
		{node.ErrNoTransaction, kerr.InvalidTxnState},
		{&transaction.TimeoutError{}, kerr.InvalidTransactionTimeout},
		{coordinator.ErrNoTransactional, kerr.TransactionalIDNotFound},
		{&node.SequenceError{}, kerr.OutOfOrderSequenceNumber},
		{&node.ProducerFencedError{}, kerr.InvalidProducerEpoch},
		{&node.StaleLeaderError{}, kerr.UnknownLeaderEpoch},
		{&node.OffsetNotAvailableError{}, kerr.OffsetNotAvailable},
		{&commitlog.PoisonedError{}, kerr.KafkaStorageError},
		{&node.OpenReplicaError{}, kerr.KafkaStorageError},
		{replica.ErrLeadershipLost, kerr.NotLeaderForPartition},
		{node.ErrClosed, kerr.NotLeaderForPartition},
		{node.ErrOpening, kerr.NotLeaderForPartition},
		{service.ErrClosed, kerr.NotLeaderForPartition},
		{&controller.ReassignmentError{}, kerr.InvalidReplicaAssignment},
		{&controller.MemberError{}, kerr.InvalidRequest},
		{controller.ErrNoMembers, kerr.InvalidRequest},
		{&controller.PreferredLeaderError{}, kerr.PreferredLeaderNotAvailable},
		{&controller.UnknownUserError{}, kerr.ResourceNotFound},
		{&controller.AgreementError{}, kerr.UnsupportedVersion},
		{&metadata.MechanismError{}, kerr.UnsupportedSaslMechanism},
		{&metadata.IterationsError{}, kerr.UnacceptableCredential},
		{controller.ErrNotMoving, kerr.NoReassignmentInProgress},
		{&topic.NameError{}, kerr.InvalidTopicException},
		{group.CheckName(""), kerr.InvalidGroupID},
		{&topic.CountError{}, kerr.InvalidPartitions},
		{&topic.FewerError{}, kerr.InvalidPartitions},
		{&service.KeylessError{}, kerr.InvalidRecord},
		{&service.TimestampError{}, kerr.InvalidTimestamp},
		{&topic.SettingError{}, kerr.InvalidConfig},
		{record.ErrChecksum, kerr.CorruptMessage},
		{record.ErrIncomplete, kerr.CorruptMessage},
		{&record.FrameError{Err: record.ErrMalformed}, kerr.InvalidRecord},
		{commitlog.ErrEmptyAppend, kerr.InvalidRecord},
		{group.ErrUnknownMember, kerr.UnknownMemberID},
		{group.ErrFull, kerr.GroupMaxSizeReached},
		{group.ErrTooMany, kerr.GroupMaxSizeReached},
		{group.ErrIllegalGeneration, kerr.IllegalGeneration},
		{group.ErrRebalanceInProgress, kerr.RebalanceInProgress},
		{group.ErrFencedInstance, kerr.FencedInstanceID},
		{group.ErrFencedEpoch, kerr.FencedMemberEpoch},
		{group.ErrStaleEpoch, kerr.StaleMemberEpoch},
		{group.ErrUnreleasedInstance, kerr.UnreleasedInstanceID},
		{group.ErrInvalidBeat, kerr.InvalidRequest},
		{&group.UnknownAssignorError{}, kerr.UnsupportedAssignor},
		{&group.PatternError{}, kerr.InvalidRegularExpression},
		{group.ErrInconsistentProtocol, kerr.InconsistentGroupProtocol},
		{coordinator.ErrOtherProtocol, kerr.InconsistentGroupProtocol},
		{group.ErrMemberIDRequired, kerr.MemberIDRequired},
		{group.ErrInvalidSession, kerr.InvalidSessionTimeout},
		{share.ErrNotAcquired, kerr.InvalidRecordState},
		{coordinator.ErrSharedElsewhere, kerr.InvalidRecordState},
		{&share.AckError{}, kerr.InvalidRequest},
		{coordinator.ErrGroupNotEmpty, kerr.NonEmptyGroup},
		{coordinator.ErrNoGroup, kerr.GroupIDNotFound},
		{&failure.Error{Code: failure.UnknownTopic}, kerr.UnknownTopicOrPartition},
		{&failure.Error{Code: failure.Unavailable, Err: &topic.UnknownError{}}, kerr.LeaderNotAvailable},
		{&failure.Error{Code: failure.Fenced, Err: transaction.ErrFenced}, kerr.ProducerFenced},
		{&replica.NotEnoughReplicasError{}, kerr.NotEnoughReplicas},
		{&replica.NotEnoughReplicasError{Stored: true}, kerr.NotEnoughReplicasAfterAppend},
		{&record.FrameError{Err: record.ErrChecksum}, kerr.CorruptMessage},
		{io.ErrUnexpectedEOF, kerr.UnknownServerError},
	} {
		assert.Equal(t, c.want.Message, kerr.ErrorForCode(errorCode(c.err)).(*kerr.Error).Message, "%T %#v", c.err, c.err)
	}
}
