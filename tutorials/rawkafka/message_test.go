package rawkafka

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFieldsRoundTrip(t *testing.T) {
	m := &Message{}
	for _, value := range []any{int32(0), int32(7), int16(6), int64(-2), "flights", int16(-1), []byte{1, 2}} {
		m.Put("field", value)
	}
	r := Response(m.Frame()[4:])
	require.Equal(t, "NOT_LEADER_OR_FOLLOWER", r.ErrorCode("error_code"))
	require.EqualValues(t, -2, r.Int64("timestamp"))
	require.Equal(t, "flights", r.Text("topic"))
	require.Empty(t, r.Text("null"))
	require.Equal(t, []byte{1, 2}, r.Bytes("records"))
	require.PanicsWithValue(t, "the field extra needs 4 bytes, but the message has 0 left; check the order and sizes of the fields before it",
		func() { r.Int32("extra") })
	require.PanicsWithValue(t, "the field acks has type int; give it a size, as in int32(1)", func() { m.Put("acks", 1) })
}
