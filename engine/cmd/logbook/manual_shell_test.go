package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

const (
	exampleTimeout = 2 * time.Minute
	examplePoll    = 50 * time.Millisecond
)

// exampleSession is a shell session that runs the examples of one documentation page. Exported variables persist
// between commands. Every address in the examples, including the defaults, is replaced by a loopback port that the
// test has reserved.
type exampleSession struct {
	t                      *testing.T
	dir                    string
	ports                  map[string]string // maps an address in the documentation to the port that replaces it
	toActual, toDocumented *strings.Replacer
	processes              map[string]*exampleProcess
	launcher               []string      // if set, the command that starts each shell
	timeout                time.Duration // if set, the limit for one script, in place of exampleTimeout
}

func newExampleSession(t *testing.T) *exampleSession {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("bash is not installed")
	}
	s := &exampleSession{t: t, dir: t.TempDir(), ports: map[string]string{}, processes: map[string]*exampleProcess{}}
	var pairs []string
	for _, address := range []string{
		"127.0.0.1:9400", "127.0.0.1:9092", "127.0.0.1:8000", "kafka-1:9092",
		"127.0.0.1:9401", "127.0.0.1:9402", "127.0.0.1:9403", "127.0.0.1:9093", "127.0.0.1:9099", "127.0.0.1:8002", "10.0.0.4:9400", "10.0.0.4:9092",
		"10.0.0.1:9400", "10.0.0.2:9400", "10.0.0.3:9400", "10.0.0.1:9092", "10.0.0.2:9092", "10.0.0.3:9092",
	} {
		s.ports[address] = reserveTestPort(t)
		pairs = append(pairs, address, "127.0.0.1:"+s.ports[address])
	}
	s.toActual = strings.NewReplacer(pairs...)
	slices.Reverse(pairs)
	s.toDocumented = strings.NewReplacer(pairs...)
	s.writeFile(".exports", fmt.Sprintf("export LOGBOOK_BROKERS=127.0.0.1:%[1]s LOGBOOK_BROKER_PORT=%[1]s LOGBOOK_KAFKA_PORT=%s LOGBOOK_PORT=%s",
		s.ports["127.0.0.1:9400"], s.ports["127.0.0.1:9092"], s.ports["127.0.0.1:8000"]))
	return s
}

func (s *exampleSession) readFile(name string) string {
	data, err := os.ReadFile(filepath.Join(s.dir, name))
	require.NoError(s.t, err)
	return string(data)
}

func (s *exampleSession) writeFile(name, content string) {
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600))
}

// hasTools reports whether the external programs in script are installed. If openssl is missing it skips the whole
// test, because later examples need the secrets that openssl generates.
func (s *exampleSession) hasTools(script string) bool {
	for _, tool := range []string{"openssl", "curl", "kcat", "python3", "kafka-topics.sh"} {
		if _, err := exec.LookPath(tool); err != nil && strings.Contains(script, tool+" ") {
			if tool == "openssl" {
				s.t.Skip("openssl is not installed")
			}
			s.t.Logf("skipping an example: %s is not installed", tool)
			return false
		}
	}
	return true
}

var literalAddress = regexp.MustCompile(`(?:^|[\s=,/@])((?:localhost|\w+[.-][\w.-]+):\d{3,5}|[a-z]+:[89]\d{3})\b`)

func (s *exampleSession) command(ctx context.Context, script string) *exec.Cmd {
	testcache.DependOn("engine/sdk/python/src", "testdata/seeds")
	for _, match := range literalAddress.FindAllStringSubmatch(script, -1) {
		require.Contains(s.t, s.ports, match[1], "the example uses an address that the test does not hold")
	}
	script = s.readFile(".exports") + "\n" + s.toActual.Replace(script)
	args := slices.Concat(s.launcher, []string{"bash", "-e", "-o", "pipefail", "-c", script})
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.WaitDelay = s.dir, exampleTimeout
	cmd.Env = []string{"PATH=" + filepath.Dir(logbookBinary) + ":" + os.Getenv("PATH"), "HOME=" + s.dir, "GORACE=" + os.Getenv("GORACE"), slowHeartbeat}
	return cmd
}

// run runs a script and returns its combined output. It raises the CLI's timeout to suit a loaded machine.
func (s *exampleSession) run(script string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), cmp.Or(s.timeout, exampleTimeout))
	defer cancel()
	const wrapper = `logbook() { case $1 in inspect|repair|sim|lessons|version) ;; *) set -- "$@" --timeout 1m;; esac; command logbook "$@"; }; `
	out, err := s.command(ctx, wrapper+script+"\nexport -p > .exports").CombinedOutput()
	return s.toDocumented.Replace(string(out)), err
}

func (s *exampleSession) mustRun(script string) { s.output(script) }

// output runs a script that must succeed, and returns its combined output.
func (s *exampleSession) output(script string) string {
	out, err := s.run(script)
	require.NoError(s.t, err, "%s\n%s", script, out)
	return out
}

// awaitMatch repeats a script until its output matches pattern, whatever its exit code.
func (s *exampleSession) awaitMatch(script, pattern string) {
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		out, _ := s.run(script)
		assert.Regexp(t, pattern, out, script)
	}, exampleTimeout, examplePoll)
}

// awaitSuccess repeats a script until it succeeds.
func (s *exampleSession) awaitSuccess(script string) {
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		out, err := s.run(script)
		assert.NoError(t, err, "%s\n%s", script, out)
	}, exampleTimeout, examplePoll)
}

var (
	volatileOutput  = regexp.MustCompile(`cluster \S+,|\d+|unknown`)
	readOnlyCommand = regexp.MustCompile(`^logbook (cluster status|status|consume|failover)\b`)
)

// expectOutput compares a command's output with want, ignoring spacing, line order, numbers and the cluster ID. A final
// line "…" stands for any further output. Read-only commands are retried while the cluster converges.
func (s *exampleSession) expectOutput(command, want string) {
	want, abbreviated := strings.CutSuffix(strings.TrimSpace(want), "…")
	normalize := func(text string) (lines []string) {
		for line := range strings.Lines(volatileOutput.ReplaceAllString(text, "#")) {
			if !abbreviated || len(lines) < strings.Count(want, "\n") {
				lines = append(lines, strings.Join(strings.Fields(line), " "))
			}
		}
		return lines
	}
	check := func(t assert.TestingT) bool {
		out, err := s.run(command)
		return assert.ElementsMatch(t, normalize(want), normalize(out), "$ %s\n%s", command, out) &&
			assert.Equal(t, strings.Contains(want, "logbook: "), err != nil, "%s: %v", command, err)
	}
	if readOnlyCommand.MatchString(command) {
		require.EventuallyWithT(s.t, func(t *assert.CollectT) { check(t) }, exampleTimeout, examplePoll)
	} else if !check(s.t) {
		s.t.FailNow()
	}
}

// exampleProcess is a command running in the background, as if in another terminal.
type exampleProcess struct {
	cmd *exec.Cmd
	log string // file that receives the process's stdout and stderr
}

func (p *exampleProcess) output() string {
	data, _ := os.ReadFile(p.log)
	return string(data)
}

// stop signals the process and waits for it. It does nothing if the process was already stopped.
func (p *exampleProcess) stop(signal os.Signal) {
	_ = p.cmd.Process.Signal(signal)
	_ = p.cmd.Wait()
}

func (s *exampleSession) start(name, command string) *exampleProcess {
	log, err := os.CreateTemp(s.dir, "output-")
	require.NoError(s.t, err)
	defer log.Close()
	p := &exampleProcess{s.command(context.Background(), "exec "+command), log.Name()}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	terminateWithParent(p.cmd)
	require.NoError(s.t, p.cmd.Start())
	s.processes[name] = p
	s.t.Cleanup(func() {
		p.stop(os.Interrupt)
		assert.NotContains(s.t, p.output(), "DATA RACE")
		if s.t.Failed() {
			s.t.Logf("%s\n%s", command, p.output())
		}
	})
	return p
}

// awaitOutput waits until the process prints a match for pattern, and returns the match.
func (s *exampleSession) awaitOutput(p *exampleProcess, pattern string) string {
	re := regexp.MustCompile(pattern)
	require.Eventually(s.t, func() bool { return re.MatchString(p.output()) }, exampleTimeout, examplePoll, "waiting for %q", pattern)
	return re.FindString(p.output())
}

// runGo builds and runs a Go program, which must print the expected text and exit cleanly. If the program handles
// interrupts, runGo stops it with SIGINT.
func (s *exampleSession) runGo(source, want string) {
	testcache.DependOn("engine", "internal") // the program may import any package
	s.writeFile("main.go", source)
	out, err := exec.Command("go", "build", "-ldflags=-s", "-o", filepath.Join(s.dir, "program"), filepath.Join(s.dir, "main.go")).CombinedOutput()
	require.NoError(s.t, err, "%s", out)
	p := s.start("program", "./program")
	s.awaitOutput(p, regexp.QuoteMeta(want))
	if strings.Contains(source, "os.Interrupt") {
		require.NoError(s.t, p.cmd.Process.Signal(os.Interrupt))
	}
	require.NoError(s.t, p.cmd.Wait())
}
