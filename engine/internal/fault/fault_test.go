package fault_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
)

func TestOf(t *testing.T) {
	for name, c := range map[string]struct {
		err    error
		code   failure.Code
		number fault.Number
	}{
		"no declared code":                    {errors.New("disk"), failure.Internal, 0},
		"context error":                       {fmt.Errorf("waiting: %w", context.DeadlineExceeded), failure.Unavailable, 0},
		"the outermost":                       {&node.ReplicationError{Err: replica.ErrLeadershipLost}, failure.Replication, fault.NotLeaderForPartition},
		"corruption overrides the outer code": {&node.OpenReplicaError{Err: &commitlog.CorruptionError{}}, failure.Damaged, fault.KafkaStorageError},
		"corrupt batch on disk":               {&commitlog.CorruptionError{Err: &record.FrameError{Err: record.ErrChecksum}}, failure.Damaged, fault.CorruptMessage},
		"joined errors":                       {errors.Join(errors.New("disk"), commitlog.ErrClosed), failure.Unavailable, 0},
	} {
		code, number := fault.Of(c.err)
		assert.Equal(t, []any{c.code, c.number}, []any{code, number}, name)
	}
}
