package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/testcache"
)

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

// Runs the Python client's test suite against this binary.
func TestPythonClient(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "the suite takes a minute")
	testcache.DependOn("engine/sdk/python")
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
