package vfs_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

func TestContentMatchesASlice(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 0))
		m := vfs.NewMem()
		require.NoError(t, m.MkdirAll("."))
		f := create(t, m, "f", "")
		require.NoError(t, m.SyncDir("."))

		var current, durable string
		for step := range 60 {
			at := rng.IntN(40)
			padded := current + string(make([]byte, 50))
			switch rng.IntN(3) {
			case 0:
				data := bytes.Repeat([]byte{byte(step + 1)}, 1+rng.IntN(10))
				_, err := f.WriteAt(data, int64(at))
				require.NoError(t, err)
				current = padded[:at] + string(data) + current[min(at+len(data), len(current)):]
			case 1:
				require.NoError(t, f.Truncate(int64(at)))
				current = padded[:at]
			case 2:
				require.NoError(t, f.Sync())
				durable = current
			}

			from := rng.IntN(len(current) + 1)
			buffer := bytes.Repeat([]byte{0xff}, 60)
			n, err := f.ReadAt(buffer, int64(from))
			require.ErrorIs(t, err, io.EOF)
			require.Equal(t, current[from:], string(buffer[:n]), "seed %d, step %d", seed, step)
			require.Equal(t, current, read(t, m.Kill(), "f"), "seed %d, step %d", seed, step)
			require.Equal(t, durable, read(t, m.LosePower(), "f"), "seed %d, step %d", seed, step)
		}
	}
}

func TestPreallocatedSpaceTakesNoMemory(t *testing.T) {
	const petabyte = 1 << 50

	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("."))
	f := create(t, m, "f", "hello")
	require.NoError(t, f.Truncate(petabyte))
	require.NoError(t, f.Sync())
	require.NoError(t, m.SyncDir("."))

	f, err := m.LosePower().Open("f")
	require.NoError(t, err)
	size, err := f.Size()
	require.NoError(t, err)
	assert.Equal(t, int64(petabyte), size)

	next, err := f.NextData(5)
	require.NoError(t, err)
	assert.Equal(t, size, next)
}

func TestEditSeesPreallocatedSpace(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("."))
	require.NoError(t, create(t, m, "f", "ab").Truncate(5))

	m.Edit("f", func(b []byte) []byte {
		b[3] = '!'
		return b
	})

	assert.Equal(t, "ab\x00!\x00", read(t, m, "f"))
}
