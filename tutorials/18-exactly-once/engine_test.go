package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Readers copy the lesson's program, and its input may come from another transactional one.
func TestL18_AbortedInputIsNotProcessed(t *testing.T) {
	c := start(t)
	upstream, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...),
		kgo.DefaultProduceTopic("flights"), kgo.TransactionalID("upstream"))
	require.NoError(t, err)
	defer upstream.Close()

	for _, outcome := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		require.NoError(t, upstream.BeginTransaction())
		sent := upstream.ProduceSync(t.Context(), kgo.StringRecord("DTW"), kgo.StringRecord("ATL"))
		require.NoError(t, sent.FirstErr())
		require.NoError(t, upstream.EndTransaction(t.Context(), outcome))
	}
	require.Equal(t, []string{"DTW", "ATL"}, c.Values("flights"))

	transactional(c, false)
	require.Equal(t, []string{"late: DTW", "late: ATL"}, c.Values("alerts"))
}
