package delivery

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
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

		s := &Sender{Producer: producer}
		require.NoError(t, s.Send(t.Context(), record.Record{}, 1))
		err = s.Finish(nil)

		assert.ErrorIs(t, err, code)
		assert.NotContains(t, err.Error(), "the other lines")
		if refused {
			assert.ErrorContains(t, err, "not stored: line 1")
		} else {
			assert.ErrorContains(t, err, "not acknowledged: line 1")
			assert.NotRegexp(t, "nothing was stored|not stored", err.Error())
		}
	}
}

func TestFinishListsRangesOfLines(t *testing.T) {
	t.Parallel()
	e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
	require.NoError(t, err)
	defer e.Close()
	c := stream.New(e.Transport())
	defer c.Close()
	_, err = c.Create(t.Context(), stream.Topic{
		Name: "t", Partitions: 1, Settings: map[string]string{"cleanup.policy": "compact"},
	})
	require.NoError(t, err)
	producer, err := c.Producer(t.Context(), "t", stream.ProducerOptions{Linger: time.Hour})
	require.NoError(t, err)

	s := &Sender{Producer: producer}
	for i, key := range [][]byte{nil, nil, []byte("k"), nil} {
		require.NoError(t, s.Send(t.Context(), record.Record{Key: key}, int64(i+1)))
	}
	assert.ErrorContains(t, s.Finish(nil), "not stored: line 1 to 2, 4; the other lines were stored")
}
