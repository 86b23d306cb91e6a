package wire_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/wire"
)

func TestBatchesAfterTheJSON(t *testing.T) {
	pieces, err := wire.Pieces(7, "produce", wire.Produce{Topic: "flights", Batches: []byte("batches")})
	require.NoError(t, err)
	require.Len(t, pieces, 2, "they are not copied")
	frame := bytes.Join(pieces, nil)
	e, err := wire.Read(bytes.NewReader(frame), 1000)
	require.NoError(t, err)
	var p wire.Produce
	require.NoError(t, e.Decode(&p))
	assert.Equal(t, []any{uint64(7), "produce", "flights", "batches"}, []any{e.ID, e.Type, p.Topic, string(p.Batches)})

	for _, bad := range []string{"\x00", "\x00\x00\x00\x00", "\x00\x00\x00\x00\x03{}", "\x00\xff\xff\xff\xff{}", "\x00\x00\x00\x00\x00batches"} {
		_, err := wire.Parse([]byte(bad))
		var fe *wire.FrameError
		assert.ErrorAs(t, err, &fe, "%q", bad)
	}
	f := frame[4:]
	for n := range f {
		if _, err := wire.Parse(f[:n]); err == nil {
			assert.GreaterOrEqual(t, n, len(pieces[0])-4, "all of the JSON is there")
		}
	}
}
