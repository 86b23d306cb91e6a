package server_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/service"
	"logbook/engine/wire"
)

// Leaders and followers recycle the memory of large batches, for several partitions at once.
func TestReplicasStoreWhatWasWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 4
		w := newVirtualNetwork(t, 3, nil)
		c := w.client()
		_, err := c.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: partitions, Replication: 3})
		require.NoError(t, err)

		var want [partitions][]string
		var writers sync.WaitGroup
		for p := range partitions {
			writers.Go(func() {
				rng := rand.New(rand.NewPCG(1, uint64(p)))
				for i := range 12 {
					v := strings.Repeat(fmt.Sprintf("%d:%02d", p, i), 1+rng.IntN(25_000))
					acks := []string{"all", "leader", "leader"}[(i+1)%3] // the last waits for all
					_, err := c.Produce(t.Context(), "t", p, acks, value(v))
					assert.NoError(t, err)
					want[p] = append(want[p], v)
				}
			})
		}
		writers.Wait()

		for id := range wire.BrokerID(3) {
			for p := range partitions {
				var got []string
				for r, err := range w.Server(id + 1).Service().LocalRecords(service.Partition{Topic: "t", ID: p}) {
					require.NoError(t, err)
					got = append(got, string(r.Value))
				}
				assert.Equal(t, want[p], got, "broker %d, partition %d", id+1, p)
			}
		}
	})
}
