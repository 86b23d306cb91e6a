package idempotence_test

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/idempotence"
	"logbook/engine/node"
	"logbook/engine/record"
)

func TestNoUnnumberedBatchFollowsAnUnknownOutcome(t *testing.T) {
	corrupt := &failure.Error{Code: failure.Damaged}
	loading := &failure.Error{Code: failure.Unavailable, Message: node.ErrProducersUnknown.Error()}
	for name, c := range map[string]struct {
		err     error
		unknown bool
	}{
		"lost response":  {io.EOF, true},
		"reset":          {&net.OpError{Op: "read", Err: io.EOF}, true},
		"not replicated": {&failure.Error{Code: failure.Replication}, true},
		"unavailable":    {&failure.Error{Code: failure.Unavailable}, true},
		"no connection":  {&net.OpError{Op: "dial", Err: io.EOF}, false},
		"not the leader": {&failure.Error{Code: failure.NotLeader}, false},
		"small ISR":      {&failure.Error{Code: failure.NotEnough}, false},
		"loading":        {loading, false},
	} {
		var unnumbered idempotence.Attempts
		assert.Equal(t, c.unknown, unnumbered.Fail(c.err), name)
		assert.Equal(t, c.unknown, unnumbered.Undecidable(c.err), name)

		numbered := idempotence.Attempts{Producer: &record.Producer{ID: 1}}
		assert.False(t, numbered.Fail(c.err), name)
		assert.False(t, numbered.Undecidable(c.err), name)
		assert.False(t, numbered.Undecidable(nil), name)
		assert.True(t, numbered.Fail(corrupt), name)
		assert.Equal(t, c.unknown, numbered.Undecidable(corrupt), name)
	}
}
