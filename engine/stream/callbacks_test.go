package stream_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

func TestCallbacksAcrossALostPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, h := openInMemory(t, vfs.NewMem())
		defer e.Close()
		ctx := t.Context()
		_, err := h.Append(ctx, record.Record{})
		require.NoError(t, err)
		var calls []string
		loadErr := errors.New("cannot load the state")
		m, err := e.JoinGroup(ctx, "g", stream.MemberOptions{
			Topics: []string{"flights"}, HandlingTimeout: time.Second,
			Revoked: func(ps []stream.Partition) { calls = append(calls, fmt.Sprint("revoked ", ps)) },
			Assigned: func(_ context.Context, ps []stream.Partition) error {
				calls = append(calls, fmt.Sprint("assigned ", ps))
				return loadErr
			},
		})
		require.NoError(t, err)
		p, err := e.TransactionalProducer(ctx, "p", stream.TransactionOptions{Reads: m})
		require.NoError(t, err)
		_, err = m.Fetch(ctx, 1)
		require.ErrorIs(t, err, loadErr)
		loadErr = nil
		_, err = m.Fetch(ctx, 1)
		require.NoError(t, err)
		time.Sleep(time.Minute) // exceed HandlingTimeout, so that the member leaves the group and must rejoin
		_, err = m.Fetch(ctx, 1)
		require.NoError(t, err)
		assert.Equal(t, []string{"assigned [flights/0]", "assigned [flights/0]", "revoked [flights/0]", "assigned [flights/0]"}, calls)
		err = p.Transact(ctx, func(*stream.Transaction) error { return nil })
		assert.Equal(t, failure.Rejoin, codeOf(t, err), "the program holds the record twice")
	})
}
