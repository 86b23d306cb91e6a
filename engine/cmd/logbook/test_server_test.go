package main

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testcontrol"
)

// "logbook test-server" accepts fault injection commands on standard input and over HTTP.
func TestTestServer(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(logbookBinary, "test-server", "--brokers", "3")
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	responses := json.NewDecoder(out)
	var addresses testServerJSON
	require.NoError(t, responses.Decode(&addresses))
	must := func(in string, args ...string) string {
		out, errOut, code := run(t, in, append(args, "--broker", addresses.Logbook, "--timeout", "1m")...)
		require.Zero(t, code, errOut)
		return out
	}
	must("", "topic", "create", "t")
	must("a\n", "produce", "t")
	send := func(line string) (r testcontrol.Response) {
		_, err := in.Write([]byte(line + "\n"))
		require.NoError(t, err)
		require.NoError(t, responses.Decode(&r))
		return r
	}
	for _, line := range []string{"crash 2", "delay 1ms", "cut 1 3", "heal"} {
		r := send(line)
		assert.True(t, r.OK, "%s: %s", line, r.Error)
	}
	for _, line := range []string{"crash 9", "burn 1", "cut 1", "", "CRASH one"} {
		assert.False(t, send(line).OK, line)
	}
	res, err := http.Post(addresses.Control+"/restart/2", "", nil)
	require.NoError(t, err)
	require.NoError(t, res.Body.Close())
	assert.Equal(t, http.StatusOK, res.StatusCode)
	assert.Equal(t, "a\n", must("", "consume", "t"))
	require.NoError(t, in.Close()) // closing standard input stops the server
	require.NoError(t, cmd.Wait())
}

func TestTestServerFixedPorts(t *testing.T) {
	t.Parallel()
	port, control := reserveTestPort(t), reserveTestPort(t)
	cmd := exec.CommandContext(t.Context(), logbookBinary, "test-server", "--port", port, "--control-port", control, "--topic", "orders")
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	var addresses testServerJSON
	require.NoError(t, json.NewDecoder(out).Decode(&addresses))
	require.Equal(t, "127.0.0.1:"+port, addresses.Kafka)
	require.Equal(t, "http://127.0.0.1:"+control, addresses.Control)
	for _, command := range []string{"produce/orders/a", "crash/1", "restart/1"} {
		res, err := http.Post(addresses.Control+"/"+command, "", nil)
		require.NoError(t, err)
		require.NoError(t, res.Body.Close())
		require.Equal(t, http.StatusOK, res.StatusCode, command)
	}
	values, stderr, _ := run(t, "", "consume", "orders", "-b", "kafka://"+addresses.Kafka, "--timeout", "1m")
	assert.Equal(t, "a\n", values, stderr)

	for flags, want := range map[string]string{
		"--port " + port:            syscall.EADDRINUSE.Error(),
		"--control-port " + control: syscall.EADDRINUSE.Error(),
		"--port 65535 --brokers 2":  "from 0 to 65535",
		"--control-port -1":         "from 0 to 65535",
	} {
		stdout, stderr, code := run(t, "", strings.Fields("test-server "+flags)...)
		assert.NotZero(t, code, flags)
		assert.Empty(t, stdout, flags)
		assert.Contains(t, stderr, want, flags)
	}
}

func TestParseInitialTopics(t *testing.T) {
	topics, err := parseInitialTopics([]string{"a", " b:2"}, 1)
	require.NoError(t, err)
	assert.Equal(t, map[string]int{"a": 1, "b": 2}, topics)
}
