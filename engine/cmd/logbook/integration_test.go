package main

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/testcache"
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
	testcache.DependOnCheckout()
	w.t.Helper()
	cmd := exec.Command("python3", "-c", fmt.Sprintf("brokers = %q.split(',')\n%s", w.brokers(), script))
	cmd.Env = append(os.Environ(), "PYTHONPATH=../../sdk/python/src", "PYTHONDONTWRITEBYTECODE=1")
	out, err := cmd.CombinedOutput()
	require.NoError(w.t, err, string(out))
	return string(out)
}

func keyedLines(n int, prefix string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "%d:%s %d\n", i, prefix, i)
	}
	return b.String()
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

// Produces and consumes in a group through a leader failure, a stalled member and a crash of the whole cluster.
func TestClusterSurvivesFailures(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for sessions to expire")
	t.Parallel()
	dir := t.TempDir()
	w := startCluster(t, "--data", dir)
	w.eventually("the topic is created", func() bool {
		_, _, code := w.run("", "topic", "create", "flights", "--partitions", "3")
		return code == 0
	})
	w.must(keyedLines(300, "before"), "produce", "flights", "--key-separator", ":")
	assert.Equal(t, 300, strings.Count(w.must("", "consume", "flights"), "before"))

	// Start two members of one consumer group, which split the partitions between them.
	member := func() (*exec.Cmd, *bytes.Buffer, *sync.Mutex) {
		var mu sync.Mutex
		var out bytes.Buffer
		cmd := exec.Command(logbookBinary, "consume", "flights", "--group", "dashboards", "--broker", w.brokers(), "--timeout", "60s")
		pipe, err := cmd.StdoutPipe()
		require.NoError(t, err)
		cmd.Stderr = os.Stderr
		require.NoError(t, cmd.Start())
		go func() {
			for s := bufio.NewScanner(pipe); s.Scan(); {
				mu.Lock()
				out.WriteString(s.Text() + "\n")
				mu.Unlock()
			}
		}()
		return cmd, &out, &mu
	}
	a, aOut, aMu := member()
	b, bOut, bMu := member()
	seen := func() string {
		aMu.Lock()
		bMu.Lock()
		defer aMu.Unlock()
		defer bMu.Unlock()
		return aOut.String() + bOut.String()
	}
	w.eventually("both are members", func() bool {
		return w.outputContains("2 members", "group", "describe", "dashboards")
	})
	w.eventually("the members have consumed every record", func() bool { return strings.Count(seen(), "before") >= 300 })

	// Kill a partition leader. Writes and reads must continue.
	old := w.leader("flights", "0")
	w.kill(old)
	w.must(keyedLines(100, "during"), "produce", "flights", "--key-separator", ":", "--timeout", "60s")
	w.eventually("a new leader is elected", func() bool { l := w.leader("flights", "0"); return l != 0 && l != old })
	w.eventually("the members have consumed the new records", func() bool {
		s := seen()
		for i := range 100 {
			if !strings.Contains(s, fmt.Sprintf("during %d\n", i)) {
				return false
			}
		}
		return true
	})

	// The Python client also works through the remaining brokers.
	if _, err := exec.LookPath("python3"); err != nil {
		t.Log("skipping the Python client: python3 is not installed")
	} else {
		assert.Equal(t, "400 True\n", w.runPython(`
from logbook_client import Client, Producer
with Client(brokers) as c:
    n = 0
    for p in range(3):
        offset = 0
        while True:
            records, offset, end = c.fetch("flights", p, offset)
            n += len(records)
            if offset >= end:
                break
with Producer(brokers, acks="quorum") as p:
    print(n, p.send("flights", b"from Python", key=b"DTW").offset > 0)
`))
	}

	// The killed broker returns as a follower and catches up.
	w.restart()
	w.eventually("the broker rejoins the ISR", func() bool {
		out, _, code := w.run("", "status", "flights", "0")
		return code == 0 && regexp.MustCompile(fmt.Sprintf(`(?m)^%d +follower +true +\d+ +0`, old)).MatchString(out)
	})

	// Suspend one member, so that the other takes over its partitions.
	require.NoError(t, b.Process.Signal(syscall.SIGSTOP))
	w.eventually("the suspended member's session expires", func() bool {
		return w.outputContains("1 member\n", "group", "describe", "dashboards")
	})
	require.NoError(t, b.Process.Kill())
	_ = b.Wait()
	require.NoError(t, a.Process.Signal(os.Interrupt))
	_ = a.Wait()

	// Kill and restart all brokers. No acknowledged record may be lost.
	for id := 1; id <= 3; id++ {
		w.kill(id)
	}
	w.restart()
	out := w.must("", "consume", "flights", "--timeout", "60s")
	assert.Equal(t, 300, strings.Count(out, "before"))
	assert.Equal(t, 100, strings.Count(out, "during"))
	// The group's committed offsets also survive the restart of all brokers.
	group := w.must("", "group", "describe", "dashboards", "--timeout", "60s")
	assert.Contains(t, group, "flights/0")
	res, err := http.Get(w.webURL[1] + "api/v1/overview")
	require.NoError(t, err)
	body, err := io.ReadAll(res.Body)
	res.Body.Close()
	require.NoError(t, err)
	assert.Contains(t, string(body), `"dashboards"`)
}

func TestOperatorFailoverAndRecover(t *testing.T) {
	t.Parallel()
	w := startCluster(t, "--controller", "manual")
	w.eventually("the topic is created", func() bool {
		_, _, code := w.run("", "topic", "create", "flights", "--partitions", "3")
		return code == 0
	})
	w.must(keyedLines(50, "before"), "produce", "flights", "--key-separator", ":")
	require.Equal(t, 2, w.leader("flights", "1"))
	_, errOut, code := w.run("", "failover", "flights", "1")
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, "still leads")
	w.kill(2)
	w.eventually("the failover succeeds", func() bool { _, _, code := w.run("", "failover", "flights", "1"); return code == 0 })
	w.must("9:after\n", "produce", "flights", "--partition", "1", "--key-separator", ":", "--timeout", "60s")
	w.restart()
	w.must("", "recover", "flights", "1", "--replica", "2", "--timeout", "60s")
	status := w.must("", "status", "flights", "1")
	assert.NotContains(t, status, "leader 2")
	assert.Regexp(t, `(?m)^2 +follower +true`, status)
}

func TestCommandLine(t *testing.T) {
	t.Parallel()
	w := startCluster(t)
	w.eventually("the topic is created", func() bool {
		_, _, code := w.run("", "topic", "create", "t", "-p", "2")
		return code == 0
	})
	w.must(`{"key":"a","value":"one","headers":{"h":"x"}}`+"\n"+`{"key":null,"value":null}`+"\n", "produce", "t", "--format", "json", "--partition", "0")
	assert.Equal(t, "t 0 0 a one 3 h=x\nt 0 1   -1 \n", w.must("", "consume", "t", "--format", `%t %p %o %k %s %S %h\n`))
	assert.Contains(t, w.must("", "consume", "t", "--json"), `"key":"a","value":"one","headers":[{"name":"h","value":"x"}]`)
	assert.Equal(t, "one\n", w.must("", "consume", "t", "-c", "1"))
	assert.Equal(t, "\n", w.must("", "consume", "t", "-p", "0", "--from", "1"))
	assert.Empty(t, w.must("", "consume", "t", "--from", "latest"))
	assert.Contains(t, w.must("", "topic", "list", "--json"), `"name":"t"`)
	assert.Regexp(t, `(?s)\nproduce +\d.*\nproduce\n.* 99%  █`, w.must("", "bench", "t", "--for", "200ms", "--warm-up", "0s", "--plot"))
	w.must("", "group", "reset", "g", "t", "--to", "1")
	home := filepath.Join(t.TempDir(), "home")
	first, _, _ := strings.Cut(w.brokers(), ",")
	copied := w.must("", "copy", "logbook://"+first, home, "--topic", "t", "--group", "g", "--verify")
	assert.Contains(t, copied, "verified: the same records")
	assert.Regexp(t, `(?m)^g +t/0 +1 +1$`, copied)
	assert.Contains(t, w.must("", "group", "describe", "g"), "t/0")
	assert.Contains(t, w.must("", "completion", "bash"), "logbook")

	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"consume", "nothing"}, exitUnknown, "logbook topic create"},
		{[]string{"consume", "t", "-p", "9"}, exitUnknown, "partitions 0 to 1"},
		{[]string{"consume"}, exitUsage, "--help"},
		{[]string{"consume", "t", "--from", "yesterday"}, exitUsage, "2001-01-31"},
		{[]string{"consume", "t", "--nonsense"}, exitUsage, "nonsense"},
		{[]string{"topic", "create", "../up"}, exitFailed, "letters, digits"},
		{[]string{"topic", "create", "__groups"}, exitFailed, "internal topic"},
		{[]string{"failover", "t", "x"}, exitUsage, "must be a number"},
		{[]string{"recover", "t", "0"}, exitUsage, "--replica"},
		{[]string{"inspect", "/nowhere"}, exitFailed, "not a log"},
	} {
		_, errOut, code := w.run("", c.args...)
		assert.Equal(t, c.code, code, "%v: %s", c.args, errOut)
		assert.Contains(t, errOut, c.want, "%v", c.args)
	}
	_, errOut, code := run(t, "", "topic", "list", "--broker", refusingAddress(t), "--timeout", "100ms")
	assert.Equal(t, exitUnreachable, code)
	assert.Contains(t, errOut, "logbook serve")
	_, errOut, code = run(t, "", "serve", "--port", "x", "--broker-id", "0")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, errOut, "LOGBOOK_PORT")
	assert.Contains(t, errOut, "LOGBOOK_BROKER_ID")
}

func TestServeShutsDownCleanly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		cmd := exec.Command(logbookBinary, "serve", "--data", dir, "--port", "0", "--broker-port", "0", "--kafka-port", "0", "--log-format", "json")
		logs, err := cmd.StderrPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		scan := bufio.NewScanner(logs)
		for scan.Scan() && !strings.Contains(scan.Text(), "broker is serving") {
		}
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		rest, _ := io.ReadAll(logs)
		require.NoError(t, cmd.Wait(), string(rest))
		assert.NotContains(t, string(rest), "DATA RACE")
	}
}

// Runs the Python client's test suite against this binary.
func TestPythonClient(t *testing.T) {
	testcache.DependOnCheckout()
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	cmd := exec.Command(python, "-m", "unittest", "discover", "-s", "../../sdk/python/tests")
	cmd.Env = append(os.Environ(), "LOGBOOK_BINARY="+logbookBinary, "PYTHONDONTWRITEBYTECODE=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	assert.NotContains(t, string(out), "skipped")
}
