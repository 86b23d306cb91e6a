package rawkafka

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSendExplainsAcksZeroWithoutWaiting(t *testing.T) {
	m := newRequest(0, 3)
	m.Put("acks", int16(0))
	require.PanicsWithValue(t,
		"a broker never responds to a Produce request with acks=0, so Send has nothing to return; use 1, or -1 for all replicas",
		func() { Send("", m) })
}
