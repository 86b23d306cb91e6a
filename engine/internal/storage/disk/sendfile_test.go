package disk_test

import (
	"io"
	"math/rand/v2"
	"net"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

// A byte range opened for sendfile can still be sent after its file is closed and removed. If the file was truncated,
// only the bytes that still exist are sent.
func TestSectionIsSent(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("sendfile is used only on Linux")
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	data := make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // ChaCha8.Read never fails
	for name, there := range map[string]int{"whole": len(data), "truncated": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewFew(vfs.OS, 1)
			path := filepath.Join(t.TempDir(), "f")
			f, err := fsys.Create(path)
			require.NoError(t, err)
			_, err = f.WriteAt(data, 0)
			require.NoError(t, err)
			s := vfs.OpenSection(f, 1000, int64(len(data)-1000))
			require.NotNil(t, s)
			defer s.Close()
			require.NoError(t, f.Truncate(int64(there)))
			require.NoError(t, f.Close())
			require.NoError(t, fsys.Remove(path))

			got := make(chan []byte, 1)
			go func() {
				c, err := ln.Accept()
				if !assert.NoError(t, err) {
					return
				}
				defer c.Close()
				b, err := io.ReadAll(c)
				assert.NoError(t, err)
				got <- b
			}()
			c, err := net.Dial("tcp", ln.Addr().String())
			require.NoError(t, err)
			raw, err := c.(*net.TCPConn).SyscallConn()
			require.NoError(t, err)
			sent := 0
			for {
				n, err := s.Send(raw, 100_000)
				require.NoError(t, err)
				if n == 0 {
					break
				}
				sent += n
			}
			require.NoError(t, c.Close())
			assert.Equal(t, there-1000, sent)
			assert.Equal(t, data[1000:there], <-got)
		})
	}
}
