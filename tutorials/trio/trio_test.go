//go:build exhaustive

package trio

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRunCallsTheExperimentOnce(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	calls := 0
	require.ErrorIs(t, Run("trio", "flights", func(_ context.Context, c *Cluster) error {
		calls++
		require.PanicsWithValue(t, "trio: broker 1 runs this cluster's only controller, and must stay up; kill broker 2 or 3", func() { c.Kill(1) })
		return io.EOF
	}), io.EOF)
	require.Equal(t, 1, calls)
}

func TestWaitsThatCannotEndAreExplained(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	require.NoError(t, Run("trio", "flights", func(ctx context.Context, c *Cluster) error {
		var warnings strings.Builder
		c.warnings = &warnings
		c.Isolate(c.Leader())
		require.Empty(t, warnings.String())

		c.Isolate(3)
		require.Contains(t, warnings.String(), "broker 3 is a follower")
		c.Kill(3)
		expired, cancel := context.WithCancel(ctx)
		cancel()
		require.Panics(t, func() { c.AwaitFullISR(expired) })
		require.Contains(t, warnings.String(), "broker 3 is still isolated")
		return nil
	}))
}

func TestLeaderThatStaysIsolatedIsExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var warnings strings.Builder
		c := &Cluster{leader: 2, warnings: &warnings}
		c.Isolate(2)
		c.Heal()
		time.Sleep(runTimeout)
		require.Empty(t, warnings.String())

		c.Isolate(2)
		synctest.Sleep(isolationWarning)
		require.Contains(t, warnings.String(), "broker 2 is isolated but still leads")
	})
}

// The pause outlasts the failure detector, which would end the lease of a leader under the default controller.
func TestIsolatedLeaderLeadsUntilItIsKilled(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	require.NoError(t, Run("trio", "flights", func(ctx context.Context, c *Cluster) error {
		producer, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.DefaultProduceTopic("flights"), kgo.RequiredAcks(kgo.LeaderAck()),
			kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond), kgo.AlwaysRetryEOF())
		require.NoError(t, err)
		defer producer.Close()
		send := func(value string) { require.NoError(t, producer.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr()) }
		send("DTW-ATL")
		old := c.Leader()
		c.Isolate(old)
		time.Sleep(4 * time.Second)
		send("BOS-DCA")
		require.Contains(t, string(c.Segment(old)), "BOS-DCA")

		c.Kill(old)
		require.NotEqual(t, old, c.Leader())
		send("LAX-SJC")
		c.Heal()
		c.Restart(old)
		c.AwaitFullISR(ctx)
		c.AwaitStored(ctx, old, "LAX-SJC")
		require.NotContains(t, string(c.Segment(old)), "BOS-DCA")
		return nil
	}))
}
