package workbench

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestLagNamesTheOpenTransaction(t *testing.T) {
	log, err := engine.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	defer log.Close()
	_, err = log.CreateTopic(t.Context(), "orders", 1, nil)
	require.NoError(t, err)
	orders := stream.Partition{Topic: "orders"}
	txntest.Start(t, log.Transport(), "<b>billing", 15*time.Minute).Append(orders, record.Record{})
	require.NoError(t, log.SetOffsets(t.Context(), "ledger", map[stream.Partition]int64{orders: 0}))
	v, err := renderLag(t.Context(), log, "ledger")
	require.NoError(t, err)
	assert.Contains(t, v.text, "ledger: lag 1")
	assert.Contains(t, v.text, `orders/0 has an open transaction (transactional ID "<b>billing", open for`)
}
