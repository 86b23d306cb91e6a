package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/failure"
	"logbook/engine/internal/fileimport"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// failingWrites is a transport on which every write fails.
type failingWrites struct {
	stream.Transport
	err error
}

func (f failingWrites) Produce(context.Context, stream.Partition, stream.Acks, []record.Record) (stream.Appended, error) {
	return stream.Appended{}, f.err
}

// Lines are reported as not stored only if the broker refused them.
func TestSenderReportsUncertainLines(t *testing.T) {
	t.Parallel()
	e, err := engine.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	defer e.Close()
	_, err = e.OpenTopic(t.Context(), "t", 1, nil)
	require.NoError(t, err)

	for code, refused := range map[failure.Code]bool{
		failure.BadRequest:  true,
		failure.NotEnough:   false,
		failure.Replication: false,
	} {
		fault := &failure.Error{Code: code, Message: "it failed; nothing was stored"}
		c := stream.New(failingWrites{e.Transport(), fault})
		defer c.Close()
		producer, err := c.Producer(t.Context(), "t", stream.ProducerOptions{})
		require.NoError(t, err)

		s := &sender{producer: producer, span: &fileimport.Span{}}
		require.NoError(t, s.send(t.Context(), input{line: 1}))
		err = s.finish(nil)

		assert.ErrorIs(t, err, code)
		if refused {
			assert.ErrorContains(t, err, "not stored: line 1")
		} else {
			assert.ErrorContains(t, err, "not acknowledged: line 1")
			assert.NotRegexp(t, "nothing was stored|not stored", err.Error())
		}
	}
}
