package stream_test

import (
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

func TestFollowNoticesChangesByAnotherClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, h := openInMemory(t, vfs.NewMem())
		defer e.Close()
		ctx, other := t.Context(), stream.New(e.Transport())
		p, err := e.Producer(ctx, "flights", stream.ProducerOptions{})
		require.NoError(t, err)
		next, stop := iter.Pull2(h.Follow(ctx, nil))
		defer stop()
		roundTrip := func() int {
			_, err := p.Send(ctx, record.Record{})
			require.NoError(t, err)
			r, err, _ := next()
			require.NoError(t, err)
			return r.Partition
		}
		assert.Zero(t, roundTrip())
		require.NoError(t, other.AlterTopic(ctx, "flights", stream.TopicChange{Partitions: 2}))
		time.Sleep(6 * time.Second)
		assert.ElementsMatch(t, []int{0, 1}, []int{roundTrip(), roundTrip()})

		time.Sleep(6 * time.Second) // let the partition readers' 5 s long polls expire
		require.NoError(t, other.DeleteTopic(ctx, "flights"))
		_, err = other.CreateTopic(ctx, "flights", 2, nil)
		require.NoError(t, err)
		_, err, _ = next()
		assert.ErrorIs(t, err, stream.ErrTopicRecreated)
	})
}
