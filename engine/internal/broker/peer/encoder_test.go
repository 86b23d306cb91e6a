package peer_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/peer"
	"logbook/engine/replica"
	"logbook/engine/service"
)

func withBatches(size int, fill byte) service.ReplicaMessage {
	return service.ReplicaMessage{
		Partition: flights,
		Message:   replica.Message{Kind: replica.Frames, Frames: bytes.Repeat([]byte{fill}, size)},
	}
}

// Each message must keep its content until it is released, while the memory of others is recycled.
func TestEncodedMessagesArriveInOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	sizes := []int{1, 32<<10 - 100, 32<<10 - 1, 32 << 10, 100_000, 2<<20 + 1}
	var encoder peer.Encoder
	for range 40 {
		var sent []service.PeerMessage
		for range rng.IntN(8) {
			if rng.IntN(2) == 0 {
				sent = append(sent, messages[rng.IntN(len(messages))])
			} else {
				sent = append(sent, withBatches(sizes[rng.IntN(len(sizes))], byte(rng.Uint32())))
			}
		}
		pieces, err := encoder.Encode(sent)
		require.NoError(t, err)

		var got []service.PeerMessage
		for in := bytes.NewReader(slices.Concat(pieces...)); in.Len() > 0; {
			frame, err := peer.Read(in, peer.MaxFrame)
			require.NoError(t, err)
			got = append(got, frame...)
		}

		var releases []func()
		for i, m := range got {
			r, ok := m.(service.ReplicaMessage)
			if ok && len(r.Message.Frames) >= 32<<10 {
				require.NotNil(t, r.Message.Release)
			}
			if ok && r.Message.Release != nil {
				releases, r.Message.Release = append(releases, r.Message.Release), nil
				got[i] = r
			}
		}
		require.Equal(t, sent, got)
		for _, release := range releases {
			release()
		}
	}
}

func TestLargeBatchesAreNotCopied(t *testing.T) {
	m := withBatches(1<<20, 1)
	pieces, err := new(peer.Encoder).Encode([]service.PeerMessage{service.Leaving{}, m})
	require.NoError(t, err)
	require.Len(t, pieces, 2)
	assert.Same(t, &m.Message.Frames[0], &pieces[1][0])
}

// A broker of an earlier release packs large batches into one frame with other messages.
func TestSharedFrameIsNotReleased(t *testing.T) {
	sent := []service.PeerMessage{withBatches(100_000, 1), withBatches(100_000, 2)}
	frame, err := peer.Append(nil, sent...)
	require.NoError(t, err)

	got, err := peer.Read(bytes.NewReader(frame), peer.MaxFrame)
	require.NoError(t, err)
	assert.Equal(t, sent, got)
}
