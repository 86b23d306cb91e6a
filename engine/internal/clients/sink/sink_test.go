//go:build linux || darwin

package sink

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type writeFunc func([]byte) (int, error)

func (f writeFunc) Write(b []byte) (int, error) { return f(b) }

func TestEachWriteHoldsWholeRecords(t *testing.T) {
	var got, want []byte
	s := New(writeFunc(func(b []byte) (int, error) {
		assert.True(t, bytes.HasSuffix(b, []byte("\n")))
		assert.True(t, len(b) <= pipeWriteBytes || bytes.Count(b, []byte("\n")) == 1)
		got = append(got, b...)
		return len(b), nil
	}), nil)

	random := rand.New(rand.NewPCG(1, 2))
	for i := range 2000 {
		text := bytes.Repeat([]byte{'a' + byte(i%26)}, random.IntN(1<<random.IntN(15)))
		record := append(append(s.AvailableBuffer(), text...), '\n')
		want = append(want, record...)
		_, err := s.Write(record)
		require.NoError(t, err)
	}

	require.NoError(t, s.Flush())
	assert.True(t, bytes.Equal(want, got))
	assert.EqualValues(t, len(want), s.Size())
}

func openFile(t *testing.T, text string, flag int) *os.File {
	name := filepath.Join(t.TempDir(), "out")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	f, err := os.OpenFile(name, os.O_WRONLY|flag, 0)
	require.NoError(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func TestCutWriteIsRemoved(t *testing.T) {
	for other, want := range map[string]string{"": "old\nfirst\n", "other\n": "old\nfirst\nsecother\n"} {
		f := openFile(t, "old\n", os.O_APPEND)
		s := New(writeFunc(func(b []byte) (int, error) {
			if !strings.HasPrefix(string(b), "second") {
				return f.Write(b)
			}
			f.Write(b[:3])

			neighbor, err := os.OpenFile(f.Name(), os.O_WRONLY|os.O_APPEND, 0)
			require.NoError(t, err)
			defer neighbor.Close()
			neighbor.WriteString(other)
			return 3, syscall.ENOSPC
		}), f)

		io.WriteString(s, "first\n")
		require.NoError(t, s.Flush())
		for _, record := range []string{"second\n", "third\n"} {
			io.WriteString(s, record)
			assert.ErrorIs(t, s.Flush(), syscall.ENOSPC)
		}

		got, err := os.ReadFile(f.Name())
		require.NoError(t, err)
		assert.Equal(t, want, string(got))
		progress, err := s.Progress()
		require.NoError(t, err)
		assert.Equal(t, Progress{Arrived: 6}, progress)
	}
}

func TestProgressFollowsThePipesReader(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer w.Close()
	s := New(w, w)
	expect := func(want Progress) {
		t.Helper()
		got, err := s.Progress()
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}

	io.WriteString(s, "0123456789")
	expect(Progress{})
	require.NoError(t, s.Flush())
	expect(Progress{InTransit: true})

	io.ReadFull(r, make([]byte, 4))
	expect(Progress{Arrived: 4, InTransit: true})
	w.WriteString("another writer")
	expect(Progress{Arrived: 4, InTransit: true})

	r.Close()
	expect(Progress{Arrived: 4, InTransit: true, Abandoned: true})
}

func TestEndsInsideLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for text, want := range map[string]bool{"": false, "a\n": false, "a\nb": true} {
			f := openFile(t, text, os.O_APPEND)
			assert.Equal(t, want, New(f, f).EndsInsideLine(), text)
		}
		assert.False(t, New(io.Discard, nil).EndsInsideLine())

		f := openFile(t, "a prefix: ", 0)
		assert.False(t, New(f, f).EndsInsideLine(), "the file is not in append mode")

		f = openFile(t, "half", os.O_APPEND)
		time.AfterFunc(growthWait/2, func() { f.WriteString(" a line\n") })
		assert.False(t, New(f, f).EndsInsideLine(), "another writer finishes the line")
	})
}

func TestFileOutputArrivesByFsync(t *testing.T) {
	for failure, arrived := range map[error]int64{nil: 4, syscall.EINVAL: 4, syscall.EIO: 0} {
		f := openFile(t, "", os.O_WRONLY|os.O_APPEND)
		s, fsyncs := New(f, f), 0
		s.fsync = func() error {
			fsyncs++
			return failure
		}
		_, err := s.Write([]byte("one\n"))
		require.NoError(t, err)
		require.NoError(t, s.Flush())
		assert.Zero(t, fsyncs, "a read without a group needs no fsync")

		for range 2 {
			progress, err := s.Progress()
			assert.Equal(t, arrived, progress.Arrived, failure)
			assert.Equal(t, arrived == 0, err != nil, failure)
		}
		assert.Equal(t, 1, fsyncs, failure)
	}
}
