//go:build linux || darwin

package descriptor

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func openFIFO(t *testing.T) (r, w *os.File, err error) {
	name := filepath.Join(t.TempDir(), "fifo")
	require.NoError(t, syscall.Mkfifo(name, 0o600))
	r, err = os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)

	w, err = os.OpenFile(name, os.O_WRONLY, 0)
	return r, w, err
}

func openSockets(t *testing.T) (r, w *os.File, err error) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux counts the backlog of a socket")
	}
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	return os.NewFile(uintptr(ends[0]), "r"), os.NewFile(uintptr(ends[1]), "w"), err
}

func TestUnreadNeverCountsTooFew(t *testing.T) {
	for name, open := range map[string]func(*testing.T) (r, w *os.File, err error){
		"pipe":   func(*testing.T) (r, w *os.File, err error) { return os.Pipe() },
		"FIFO":   openFIFO,
		"socket": openSockets,
	} {
		t.Run(name, func(t *testing.T) {
			r, w, err := open(t)
			require.NoError(t, err)
			defer w.Close()
			after := func(written, read int) Backlog {
				w.Write(make([]byte, written))
				io.ReadFull(r, make([]byte, read))
				b, err := Unread(w)
				require.NoError(t, err)
				return b
			}

			assert.Zero(t, after(0, 0))
			assert.Zero(t, after(10, 10))
			if b := after(10, 3); name == "socket" {
				assert.GreaterOrEqual(t, b.Bytes, int64(7))
			} else {
				assert.Equal(t, Backlog{Bytes: 7}, b)
			}

			require.NoError(t, r.Close())
			b, err := Unread(w)
			require.NoError(t, err)
			assert.GreaterOrEqual(t, b.Bytes, int64(7))
			assert.Equal(t, runtime.GOOS == "linux" || name == "pipe", b.Abandoned)
		})
	}
}

func TestWriteOnlyFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, []byte("text"), 0o600))

	for flag, want := range map[int]bool{0: false, os.O_APPEND: true} {
		f, err := os.OpenFile(name, os.O_WRONLY|flag, 0)
		require.NoError(t, err)
		defer f.Close()

		appends, err := Appends(f)
		require.NoError(t, err)
		assert.Equal(t, want, appends)

		_, err = Unread(f)
		assert.ErrorIs(t, err, errors.ErrUnsupported)

		again, err := Reopen(f, os.O_RDONLY)
		require.NoError(t, err)
		defer again.Close()
		text, err := io.ReadAll(again)
		require.NoError(t, err)
		assert.Equal(t, "text", string(text))
	}
}
