//go:build linux || darwin

package liveinput

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// openEndedFIFO returns a FIFO that has been read to its end.
func openEndedFIFO(t *testing.T) *os.File {
	name := filepath.Join(t.TempDir(), "fifo")
	require.NoError(t, syscall.Mkfifo(name, 0o600))
	go func() { assert.NoError(t, os.WriteFile(name, []byte("first\n"), 0o600)) }()

	f, err := os.Open(name)
	require.NoError(t, err)
	t.Cleanup(func() { f.Close() })
	_, err = io.ReadAll(f)
	require.NoError(t, err)
	return f
}

func TestWriterBetweenTheEndAndTheCloseIsRead(t *testing.T) {
	f := openEndedFIFO(t)
	require.NoError(t, os.WriteFile(f.Name(), []byte("second\n"), 0o600))

	rest, err := closePipe(f)
	require.NoError(t, err)
	text, err := io.ReadAll(NewReader(t.Context(), rest))
	require.NoError(t, err)
	assert.Equal(t, "second\n", string(text))

	_, err = os.OpenFile(f.Name(), os.O_WRONLY|syscall.O_NONBLOCK, 0)
	assert.ErrorIs(t, err, syscall.ENXIO, "the FIFO has no reader")
}

// A bufio.Reader reports an error only once, and perhaps to a Peek that ignores it.
func TestFailureIsRepeated(t *testing.T) {
	r := NewReader(t.Context(), iotest.TimeoutReader(strings.NewReader("a")))
	for range 2 {
		_, err := io.ReadAll(r)
		assert.ErrorIs(t, err, iotest.ErrTimeout)
	}
}

func TestIsNamedBy(t *testing.T) {
	fifo := openEndedFIFO(t)
	assert.True(t, IsNamedBy(fifo, fifo.Name()))
	assert.True(t, IsNamedBy(fifo, "/dev/stdin"))
	assert.False(t, IsNamedBy(fifo, openEndedFIFO(t).Name()))
	assert.False(t, IsNamedBy(fifo, "missing"))

	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer file.Close()
	assert.False(t, IsNamedBy(file, file.Name()), "a file can be opened twice")
}
