package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/freeport"
)

// These tests build the logbook binary and run it in separate processes.

var logbookBinary string

// buildFlags enables the race detector in the binary if the tests run with it.
var buildFlags []string

func TestMain(m *testing.M) {
	// Link all that the command runs into the test binary, so that a change to any of it outdates cached results.
	runtime.KeepAlive(main)
	dir, err := os.MkdirTemp("", "logbook-test-")
	if err != nil {
		panic(err)
	}
	logbookBinary = filepath.Join(dir, "logbook")
	if out, err := exec.Command("go", append(append([]string{"build", "-ldflags=-s"}, buildFlags...), "-o", logbookBinary, ".")...).CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "building the command: %v\n%s", err, out)
		os.Exit(1)
	}
	// Turn off the race detector's one-second sleep at exit, which would slow down every CLI process that the tests run.
	os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	// Most tests wait for other processes, so run more of them at a time than there are cores, unless -parallel is given.
	if err := flag.Set("test.parallel", strconv.Itoa(runtime.GOMAXPROCS(0)+3)); err != nil {
		panic(err)
	}
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

func run(t *testing.T, in string, args ...string) (out, errOut string, code int) {
	t.Helper()
	return runProgram(t, logbookBinary, in, args...)
}

func runProgram(t *testing.T, program, in string, args ...string) (out, errOut string, code int) {
	t.Helper()
	cmd := exec.Command(program, args...)
	var o, e bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(in), &o, &e
	err := cmd.Run()
	if err != nil && cmd.ProcessState == nil {
		require.NoError(t, err)
	}
	assert.NotContains(t, e.String(), "DATA RACE")
	return o.String(), e.String(), cmd.ProcessState.ExitCode()
}

// refusingAddress returns a loopback address that refuses connections. The port is the client end of
// a connection that stays open until the test ends, so no other process can listen on it.
func refusingAddress(t *testing.T) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	conn, err := dialer.DialContext(t.Context(), "tcp", ln.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr().String()
}

func keyedLines(n int, prefix string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "%d:%s %d\n", i, prefix, i)
	}
	return b.String()
}

// reserveTestPort returns a port that the test holds until it ends, and on which it can start a server.
func reserveTestPort(t *testing.T) string {
	t.Helper()
	var ports freeport.Pool
	port, err := ports.Reserve()
	require.NoError(t, err)
	t.Cleanup(ports.Release)
	return strconv.Itoa(port)
}

// testBroker is a running "logbook serve" process.
type testBroker struct {
	t                                *testing.T
	address, external, kafkaExternal string
}

func (a *testBroker) must(in string, args ...string) string {
	a.t.Helper()
	out, errOut, code := run(a.t, in, append(args, "--broker", a.address)...)
	require.Zero(a.t, code, "logbook %s: %s", strings.Join(args, " "), errOut)
	return out
}

// startBroker starts a broker on free ports, with any additional flags.
func startBroker(t *testing.T, flags ...string) *testBroker {
	t.Helper()
	cmd := exec.Command(logbookBinary, append([]string{
		"serve", "--data", t.TempDir(), "--port", "0", "--broker-port", "0", "--kafka-port", "0", "--log-format", "json",
	}, flags...)...)
	logs, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	a := &testBroker{t: t}
	lines := bufio.NewScanner(logs)
	for a.address == "" && lines.Scan() {
		var output struct{ Msg, Address, Clients string }
		require.NoError(t, json.Unmarshal(lines.Bytes(), &output))
		switch {
		case output.Msg == "broker is serving":
			a.address = output.Address
		case output.Clients == "logbook, external":
			a.external = output.Address
		case output.Clients == "kafka, external":
			a.kafkaExternal = output.Address
		}
	}
	rest := make(chan string, 1)
	go func() {
		data, _ := io.ReadAll(logs)
		rest <- string(data)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		assert.NotContains(t, <-rest, "DATA RACE")
		_ = cmd.Wait()
	})
	require.NotEmpty(t, a.address)
	return a
}
