package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

// testCluster is a running "logbook cluster" with its broker processes.
type testCluster struct {
	t       *testing.T
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	mu      sync.Mutex
	output  bytes.Buffer
	process map[int]int    // broker -> pid
	address map[int]string // broker -> host:port
	webURL  map[int]string
	done    chan struct{}
}

func (w *testCluster) read(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.output.WriteString(line + "\n")
	if m := startLine.FindStringSubmatch(line); m != nil {
		id, _ := strconv.Atoi(m[1])
		pid, _ := strconv.Atoi(m[3])
		w.process[id], w.address[id], w.webURL[id] = pid, m[2], m[4]
	}
}

func (w *testCluster) stop() {
	if w.cmd.ProcessState != nil {
		return
	}
	_ = w.cmd.Process.Signal(os.Interrupt)
	<-w.done
	_ = w.cmd.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	assert.NotContains(w.t, w.output.String(), "DATA RACE")
	if w.t.Failed() {
		w.t.Log(w.output.String())
	}
}

// kill sends SIGKILL to a broker.
func (w *testCluster) kill(id int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	require.NoError(w.t, syscall.Kill(w.process[id], syscall.SIGKILL))
	delete(w.process, id)
}

// restart sends newlines to "logbook cluster", which restarts its stopped brokers on Enter, until all are running.
func (w *testCluster) restart() {
	w.eventually("all brokers have restarted", func() bool {
		_, err := io.WriteString(w.stdin, "\n")
		require.NoError(w.t, err)
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.process) == 3
	})
}

func (w *testCluster) brokers() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.address[1] + "," + w.address[2] + "," + w.address[3]
}

func (w *testCluster) eventually(what string, condition func() bool) {
	w.t.Helper()
	require.Eventually(w.t, condition, 60*time.Second, 20*time.Millisecond, what)
}

// run runs the CLI against the cluster and returns its output and exit code.
func (w *testCluster) run(in string, args ...string) (out, errOut string, code int) {
	return run(w.t, in, append(args, "--broker", w.brokers())...)
}

func (w *testCluster) must(in string, args ...string) string {
	w.t.Helper()
	out, errOut, code := w.run(in, args...)
	require.Zero(w.t, code, "logbook %s: %s", strings.Join(args, " "), errOut)
	return out
}

// outputContains reports whether a command succeeds and prints want. It never fails the test, so it can be polled.
func (w *testCluster) outputContains(want string, args ...string) bool {
	out, _, code := w.run("", args...)
	return code == 0 && strings.Contains(out, want)
}

// runPython runs a Python script that can import the Logbook client. The Python variable "brokers" holds the cluster's
// addresses.
func (w *testCluster) runPython(script string) string {
	testcache.DependOn("engine/sdk/python/src")
	w.t.Helper()
	cmd := exec.Command("python3", "-c", fmt.Sprintf("brokers = %q.split(',')\n%s", w.brokers(), script))
	cmd.Env = append(os.Environ(), "PYTHONPATH=../../sdk/python/src", "PYTHONDONTWRITEBYTECODE=1")
	out, err := cmd.CombinedOutput()
	require.NoError(w.t, err, string(out))
	return string(out)
}

// leader returns the ID of the partition's leader, or 0 if it is unknown.
func (w *testCluster) leader(topic, partition string) int {
	out, _, code := w.run("", "status", topic, partition)
	if code != 0 {
		return 0
	}
	m := regexp.MustCompile(`leader (\d)`).FindStringSubmatch(out)
	if m == nil {
		return 0
	}
	id, _ := strconv.Atoi(m[1])
	return id
}

var startLine = regexp.MustCompile(`^broker (\d): (\S+), process (\d+), (http://\S+/)$`)

// slowHeartbeat gives broker processes a session of 5 s, so that a stall of the machine causes no failover.
const slowHeartbeat = "LOGBOOK_HEALTH_EVERY=2500ms"

func startCluster(t *testing.T, flags ...string) *testCluster {
	t.Helper()
	w := &testCluster{t: t, process: map[int]int{}, address: map[int]string{}, webURL: map[int]string{}, done: make(chan struct{})}
	w.cmd = exec.Command(logbookBinary, append([]string{"cluster", "--first-port", "0"}, flags...)...)
	w.cmd.Env = append(os.Environ(), slowHeartbeat)
	var err error
	w.stdin, err = w.cmd.StdinPipe()
	require.NoError(t, err)
	out, err := w.cmd.StdoutPipe()
	require.NoError(t, err)
	w.cmd.Stderr = os.Stderr
	require.NoError(t, w.cmd.Start())
	go func() {
		defer close(w.done)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			w.read(lines.Text())
		}
	}()
	t.Cleanup(w.stop)
	w.eventually("three brokers are up", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.process) == 3
	})
	return w
}
