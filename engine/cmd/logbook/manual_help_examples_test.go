package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/testcache"
)

// helpScenarios groups the commands that have --help examples by the setup that the examples need. The empty name is
// the root command.
var helpScenarios = map[string]struct {
	commands []string
	run      func(*helpSession)
}{
	"one broker": {[]string{
		"produce", "consume", "group reset", "topic trim", "user set", "access allow", "access deny", "access remove", "quota set", "bench", "copy", "repair",
	}, runSingleBrokerExamples},
	"cluster":       {[]string{"doctor", "check", "cluster add", "topic move", "cluster remove"}, runClusterExamples},
	"local cluster": {[]string{"", "cluster"}, runLocalClusterExamples},
	"servers":       {[]string{"serve", "test-server"}, runServerExamples},
	"import":        {[]string{"import"}, runImportExamples},
	"simulator":     {[]string{"sim", "sim play"}, runSimulatorExamples},
	"lessons":       {[]string{"lessons"}, runLessonsExamples},
}

func TestEveryHelpExampleHasAScenario(t *testing.T) {
	var covered, documented []string
	for _, scenario := range helpScenarios {
		covered = append(covered, scenario.commands...)
	}
	for queue := []*cobra.Command{rootCommand()}; len(queue) > 0; queue = append(queue[1:], queue[0].Commands()...) {
		if queue[0].Example != "" {
			documented = append(documented, strings.Join(strings.Fields(queue[0].CommandPath())[1:], " "))
		}
	}
	assert.ElementsMatch(t, documented, covered)
}

// Every example in the --help output must work. Examples are changed only to use the test's ports and paths, and to
// finish sooner.
func TestHelpExamples(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it starts a process for each example")
	t.Parallel()
	for name, scenario := range helpScenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &helpSession{newExampleSession(t), map[string][]string{}}
			for _, path := range scenario.commands {
				s.remaining[path] = strings.Split(strings.ReplaceAll(findCommand(t, path).Example, "\\\n", ""), "\n")
			}
			scenario.run(s)
			for path, examples := range s.remaining {
				assert.Empty(t, examples, "examples of %q were not run", path)
			}
		})
	}
}

// helpSession is a shell session that tracks which --help examples have not been run yet.
type helpSession struct {
	*exampleSession
	remaining map[string][]string // keyed by command, such as "group reset"
}

var (
	exampleAdjustments = strings.NewReplacer(
		"logbook bench", "logbook bench"+shortBench, "logbook check", "logbook check --for 300ms", "--faults 'kill", "--every 10ms --faults 'kill",
		"sleep 3", "sleep 0.3", "--follow 10s", "--follow 100ms", "--seeds 1000", "--seeds 2", "--seeds 5000", "--seeds 2", "--seeds 100", "--seeds 2",
		"--brokers 3 --port 9092", "--brokers 3 --port 0", "/var/lib/kafka/data", "kafka-data", "/disk", "disk",
	)
	portFlag = regexp.MustCompile(`-port \d{4}`)
)

// nextExample removes and returns the command's next example, adjusted to run quickly and on reserved ports.
func (s *helpSession) nextExample(path string) string {
	require.NotEmpty(s.t, s.remaining[path], path)
	line, _, _ := strings.Cut(s.remaining[path][0], " # ")
	s.remaining[path] = s.remaining[path][1:]
	return portFlag.ReplaceAllStringFunc(exampleAdjustments.Replace(line), func(flag string) string {
		address := "127.0.0.1:" + strings.Fields(flag)[1]
		require.Contains(s.t, s.ports, address)
		return "-port " + s.ports[address]
	})
}

// runRemaining runs the given commands' --help examples that have not run yet, and requires them to succeed. A
// "consume" example that never exits is interrupted once it has printed a record.
func (s *helpSession) runRemaining(paths ...string) {
	for _, path := range paths {
		for len(s.remaining[path]) > 0 {
			switch line := s.nextExample(path); {
			case regexp.MustCompile(`logbook consume .*--(follow|group)`).MatchString(line):
				p := s.start("consumer", line+" --timeout 1m")
				s.awaitOutput(p, "delayed")
				p.stop(os.Interrupt)
			case s.hasTools(line):
				s.mustRun(line)
			}
		}
	}
}

func (s *helpSession) awaitSuccess(script string) {
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		out, err := s.run(script)
		assert.NoError(t, err, "%s\n%s", script, out)
	}, exampleTimeout, examplePoll)
}

// checkoutPath returns the shell-quoted absolute path of a file in this repository.
func (s *helpSession) checkoutPath(name string) string {
	testcache.DependOn(name)
	path, err := filepath.Abs(filepath.Join("../../..", name))
	require.NoError(s.t, err)
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

func (s *helpSession) unpackKafkaDirectory() {
	s.mustRun("mkdir kafka-data && tar xzf " + s.checkoutPath("engine/internal/migrate/kafkadir/testdata/kafka-4.3.1.tar.gz") + " -C kafka-data")
}

func runSingleBrokerExamples(s *helpSession) {
	s.mustRun("export LOGBOOK_SUPER_USERS=" + access.Anonymous)
	s.runDirective("broker")
	s.runDirective("other-cluster")
	s.mustRun("logbook topic create flights-copy && logbook topic create archive -b ./data")
	for name, content := range map[string]string{
		"monday.tsv": "DTW\tdelayed\n", "tuesday.tsv": "ORD\tlanded\n", "flights.csv": "date,origin\n2001-01-01,DTW\n", "password-file": "secret\n",
	} {
		s.writeFile(name, content)
	}
	s.runRemaining("produce", "group reset", "copy", "bench")
	s.mustRun("echo delayed | logbook produce flights")
	s.runRemaining("consume", "topic trim", "user set", "access allow", "access deny", "access remove", "quota set")
	s.expectOutput("logbook access list", "PRINCIPAL PERMISSION OPERATION RESOURCE HOST")
	s.runDirective("stop")
	s.mustRun("mv logbook-data data/broker-1")
	s.runRemaining("repair")
}

func runClusterExamples(s *helpSession) {
	s.runDirective("broker")
	const peers = "1=10.0.0.1:9400,2=10.0.0.2:9400,3=10.0.0.3:9400"
	for id, peers := range map[string]string{"1": peers, "2": peers, "3": peers, "4": peers + ",4=10.0.0.4:9400"} {
		s.writeFile("broker-"+id+".env", "LOGBOOK_BROKER_ID="+id+"\nLOGBOOK_PEERS="+peers)
	}
	s.startMachines("1", "2", "3")
	s.mustRun("logbook topic create flights")
	s.awaitSuccess(s.nextExample("doctor"))
	s.runRemaining("doctor")
	s.expectOutput(s.nextExample("cluster add")+" --json", `{"broker":4,"change":"add","address":"10.0.0.4:9400"}`)
	const fourBrokersAlive = `test "$(logbook cluster status | grep -c ' alive  *yes')" = 4`
	s.startMachines("4")
	s.awaitSuccess(fourBrokersAlive)

	// Stop a target broker of the reassignment, so that it is still in progress when the next example cancels it.
	s.processes["4"].stop(os.Interrupt)
	s.expectOutput(s.nextExample("topic move")+" --json", `{"topic":"flights","partition":0,"replicas":[2,3,4]}`)
	s.runRemaining("topic move")
	s.startMachines("4")
	s.awaitSuccess(fourBrokersAlive)

	s.awaitSuccess(s.nextExample("cluster remove"))
	s.awaitSuccess(s.nextExample("cluster remove") + ` | awk '/reassigning/ || $1 == 3 && $8 > 0 { exit 1 }'`)
	s.awaitSuccess(s.nextExample("cluster remove"))
	s.processes["3"].stop(os.Interrupt)
	s.awaitHealthy()
	s.writeFile("broker-2.pid", fmt.Sprint(s.processes["2"].cmd.Process.Pid))
	s.runRemaining("check")
}

func runLocalClusterExamples(s *helpSession) {
	start := func(line string) {
		p := s.start("server", line+" --first-port 0")
		s.writeFile(".exports", s.readFile(".exports")+"\n"+s.awaitOutput(p, `export LOGBOOK_BROKERS=.*\n`))
		s.awaitSuccess(`test "$(logbook cluster status | grep -c ' alive ')" = 3`)
	}
	start(s.nextExample(""))
	s.awaitHealthy()
	s.runRemaining("")
	s.runDirective("stop")
	start(s.nextExample("cluster") + " --acks -1")
	s.runDirective("stop")
	start(s.nextExample("cluster"))
	s.runRemaining("cluster")
}

func runServerExamples(s *helpSession) {
	s.unpackKafkaDirectory()
	s.writeFile("server.properties", "log.dirs="+filepath.Join(s.dir, "kafka-data"))
	for len(s.remaining["serve"]) > 0 {
		s.awaitOutput(s.start("server", s.nextExample("serve")), "broker is serving")
		s.runDirective("stop")
	}
	s.awaitOutput(s.start("server", s.nextExample("test-server")), "bootstrap_servers")
	for len(s.remaining["test-server"]) > 0 {
		if line := s.nextExample("test-server"); s.hasTools(line) {
			s.expectOutput(line+" --silent", `{"ok":true}`)
		}
	}
}

func runImportExamples(s *helpSession) {
	if _, err := exec.LookPath("python3"); err != nil {
		s.t.Skip("python3 is not installed")
	}
	s.awaitOutput(s.start("server", "logbook serve"), "broker is serving")
	s.unpackKafkaDirectory()
	s.mustRun("mkdir samples && python3 " + s.checkoutPath("testdata/seeds/lay_out.py") + " samples")
	for _, setup := range []string{
		"mv samples/pystream/data samples/pystream/offsets .",
		"rm -r data && mv samples/kafka-lite data",
		"rm -r my-data",
		"rm -r my-data && mkdir -p disk1 disk2/kafka && mv kafka-data/files-*-1 disk2/kafka && " +
			"cp kafka-data/meta.properties disk2/kafka && mv kafka-data disk1/kafka",
	} {
		s.mustRun(setup)
		s.mustRun(s.nextExample("import"))
	}
}

func runSimulatorExamples(s *helpSession) {
	s.mustRun("ln -s " + s.checkoutPath("testdata") + " testdata")
	s.mustRun(s.nextExample("sim"))
	s.mustRun(s.nextExample("sim"))
	out, err := s.run(s.nextExample("sim"))
	require.Error(s.t, err, "the third example demonstrates an unsafe configuration")
	require.Contains(s.t, out, "had violations")
	s.runRemaining("sim", "sim play")
	s.mustRun("test -s lost.svg -a -s page.html -a -s run.log")
}

func runLessonsExamples(s *helpSession) {
	s.timeout = 8 * time.Minute // logbook lessons compiles every grader

	for _, name := range []string{"go.mod", "go.sum", "engine", "internal", "notebooks", "testdata", "tutorials"} {
		s.mustRun("cp -R " + s.checkoutPath(name) + " .")
	}
	goEnv, err := exec.Command("go", "env", "GOCACHE", "GOMODCACHE").Output()
	require.NoError(s.t, err)
	caches := strings.Split(string(goEnv), "\n")
	s.mustRun(fmt.Sprintf("export GOCACHE=%q GOMODCACHE=%q GOPROXY=off HOME=%q", caches[0], caches[1], os.Getenv("HOME")))
	s.mustRun(s.nextExample("lessons"))
	out, err := s.run(s.nextExample("lessons"))
	require.EqualError(s.t, err, "exit status 1", "the starter code fails its grader: %s", out)
	s.runRemaining("lessons")
}
