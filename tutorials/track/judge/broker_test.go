package judge

import (
	"encoding/binary"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/vfs"
)

// serveEmptyResponses returns a broker that answers each request with an empty body. It closes the
// connection instead if drop says so, given the number of the request on that connection.
func serveEmptyResponses(drop func(request int) bool) Serve {
	serve := func(c net.Conn) {
		defer c.Close()
		for request := 1; ; request++ {
			var size uint32
			if binary.Read(c, binary.BigEndian, &size) != nil {
				return
			}
			q := make([]byte, size)
			if _, err := io.ReadFull(c, q); err != nil || drop(request) {
				return
			}
			_, _ = c.Write(append([]byte{0, 0, 0, 4}, q[4:8]...))
		}
	}

	return func(ln net.Listener, _ vfs.FS, _ string) error {
		for {
			c, err := ln.Accept()
			if err != nil {
				return err
			}
			go serve(c)
		}
	}
}

func newTestHarness(t *testing.T, drop func(request int) bool) *brokerHarness {
	s := &brokerHarness{
		serve: serveEmptyResponses(drop), listen: net.Listen, disk: vfs.NewMem(), probes: &probeList{},
	}
	t.Cleanup(s.stop)
	return s
}

func TestRunCheckWithoutAPort(t *testing.T) {
	for name, tc := range map[string]struct {
		ports int
		run   func(*brokerHarness) error
		want  error
	}{
		"for the check":  {0, nil, syscall.EMFILE},
		"for a restart":  {1, (*brokerHarness).restart, syscall.EMFILE},
		"for the probes": {1, func(*brokerHarness) error { return errLost }, errLost},
	} {
		s := newTestHarness(t, func(int) bool { return false })
		s.listen = func(network, address string) (net.Listener, error) {
			if tc.ports == 0 {
				return nil, syscall.EMFILE
			}
			tc.ports--
			return net.Listen(network, address)
		}
		assert.ErrorIs(t, s.runCheck(brokerCheck{name, tc.run}), tc.want, name)
	}
}
