package main

import (
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestErrorHints(t *testing.T) {
	listen := func(cause syscall.Errno) error {
		return &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", cause)}
	}
	for _, c := range []struct {
		err  error
		want string
	}{
		{listen(syscall.EADDRINUSE), "the port is in use"},
		{listen(syscall.EACCES), "require root privileges"},
		{listen(syscall.EADDRNOTAVAIL), "an address of this machine"},
	} {
		code, hint := classifyError(c.err)
		assert.Equal(t, exitFailed, code, c.err)
		assert.Contains(t, hint, c.want, c.err)
	}
}

// Checks the exit code and output streams of every client command, with and without a reachable broker.
func TestExitCodesAndOutputStreams(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t", "-p", "2")
	a.must("a:1\nb:2\n", "produce", "t", "-K", ":", "-p", "0")
	a.must("", "group", "reset", "g", "t", "--to", "0")
	gone := refusingAddress(t)
	for _, c := range []struct {
		args []string
		code int // expected exit code when the broker is reachable
	}{
		{[]string{"topic", "list"}, 0},
		{[]string{"topic", "describe", "t"}, 0},
		{[]string{"topic", "describe", "nothing"}, exitUnknown},
		{[]string{"topic", "create", "t"}, exitFailed},
		{[]string{"topic", "create", "x", "-p", "0"}, exitFailed},
		{[]string{"topic", "create", "x", "-p", "1000000000"}, exitFailed},
		{[]string{"topic", "create", "x", "--config", "no.such=1"}, exitUsage},
		{[]string{"topic", "alter", "nothing", "--partitions", "3"}, exitUnknown},
		{[]string{"topic", "alter", "t", "--partitions", "1"}, exitFailed},
		{[]string{"topic", "delete", "nothing"}, exitUnknown},
		{[]string{"topic", "move", "t", "0", "--to", "9"}, exitFailed},
		{[]string{"consume", "t"}, 0},
		{[]string{"consume", "t", "nothing"}, exitUnknown},
		{[]string{"consume", "__groups"}, exitFailed},
		{[]string{"produce", "t"}, 0},
		{[]string{"group", "list"}, 0},
		{[]string{"group", "describe", "g"}, 0},
		{[]string{"group", "describe", "nothing"}, exitUnknown},
		{[]string{"group", "reset", "nothing", "t", "--to", "0"}, 0},
		{[]string{"group", "reset", "g", "nothing"}, exitUnknown},
		{[]string{"group", "delete", "none"}, exitUnknown},
		{[]string{"status", "t", "0"}, 0},
		{[]string{"status", "t", "7"}, exitUnknown},
		{[]string{"status", "nothing", "0"}, exitUnknown},
		{[]string{"failover", "t", "0"}, exitFailed},
		{[]string{"recover", "t", "0", "--replica", "9"}, exitFailed},
		{[]string{"cluster", "status"}, 0},
		{[]string{"bench", "t", "--for", "50ms", "--warm-up", "0s"}, 0},
		{[]string{"copy", "logbook://" + a.address, "sqlite://x"}, exitFailed},
		{[]string{"import", "sqlite", "x", "y"}, exitUsage},
		{[]string{"import", "pystream", "/nowhere", "y"}, exitFailed},
	} {
		out, errOut, code := run(t, "", append(c.args, "--broker", a.address)...)
		assert.Equal(t, c.code, code, "%v: %s%s", c.args, out, errOut)
		if code != 0 {
			assert.Empty(t, out, "%v: errors must not go to standard output", c.args)
			assert.True(t, strings.HasPrefix(errOut, "logbook: ") || strings.Contains(errOut, "\nlogbook: "), "%v: %q", c.args, errOut)
			assert.NotContains(t, strings.ReplaceAll(errOut, "internal topic", ""), "internal", "%v", c.args)
		}
		if code == exitUsage || c.args[0] == "copy" || c.args[0] == "import" {
			continue // skip the commands that never connect to --broker
		}
		out, errOut, code = run(t, "", append(c.args, "--broker", gone, "--timeout", "50ms")...)
		assert.Equal(t, exitUnreachable, code, "%v: %s", c.args, errOut)
		assert.Empty(t, out, "%v", c.args)
		assert.Contains(t, errOut, "logbook serve", "%v", c.args)
	}
}
