package idempotence_test

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/idempotence"
	"logbook/engine/record"
)

func newSequence() *idempotence.Sequence {
	id := int64(0)
	return idempotence.New(func() int64 { id++; return id })
}

func TestFinish(t *testing.T) {
	newEpoch := &record.Producer{ID: 1, Epoch: 1}
	for name, c := range map[string]struct {
		err    error
		resend bool
		next   *record.Producer
	}{
		"acknowledged":   {nil, false, &record.Producer{ID: 1, BaseSequence: 5}},
		"canceled":       {context.Canceled, false, newEpoch},
		"not replicated": {&failure.Error{Code: failure.Replication}, false, newEpoch},
		"internal error": {&failure.Error{Code: failure.Internal}, false, newEpoch},
		"out of order":   {&failure.Error{Code: failure.BadRequest}, true, newEpoch},
		"corrupt":        {&failure.Error{Code: failure.Damaged}, true, nil},
	} {
		s := newSequence()
		s.Finish(3, nil)
		assert.Equal(t, c.resend, s.Finish(2, c.err), name)
		assert.Equal(t, c.next, s.Producer(), name)
		assert.False(t, s.Finish(2, c.err), "%s: the same error does not cause another resend", name)
		assert.NotNil(t, s.Producer(), name)
	}
}

func TestSequenceAndEpochWrap(t *testing.T) {
	s := newSequence()
	s.Finish(math.MaxInt32, nil)
	s.Finish(3, nil)
	assert.Equal(t, &record.Producer{ID: 1, BaseSequence: 2}, s.Producer())
	for range math.MaxInt16 {
		s.BumpEpoch()
	}
	assert.Equal(t, &record.Producer{ID: 2}, s.Producer())
}
