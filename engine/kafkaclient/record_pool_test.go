package kafkaclient_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// Records that the application keeps are not overwritten when later fetches reuse pooled memory.
func TestDeliveredRecordsSurviveLaterFetches(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	k, name := dial(t, brokerAddress(t)), rand.Text()
	h, err := k.CreateTopic(ctx, name, 1, nil)
	require.NoError(t, err)
	m, err := k.JoinGroup(ctx, name, stream.MemberOptions{Topics: []string{name}})
	require.NoError(t, err)
	var want []record.Record
	var got []stream.Delivered
	for round := range 20 {
		first := len(want)
		for range 3 + round%5 {
			id := fmt.Append(nil, len(want))
			want = append(want, record.Record{Offset: int64(len(want)), Key: id, Value: id, Headers: []record.Header{{Key: "id", Value: id}}})
		}
		_, err := h.AppendTo(ctx, 0, want[first:]...)
		require.NoError(t, err)
		// Try to leave the last record in the consumer's buffer, to check that the next fetch does not overwrite it.
		for len(got) < len(want)-1 {
			records, err := m.Fetch(ctx, 2)
			require.NoError(t, err)
			got = append(got, records...)
		}
	}
	for i, d := range got {
		d.Timestamp = time.Time{}
		require.Equal(t, want[i], d.Record)
	}
}
