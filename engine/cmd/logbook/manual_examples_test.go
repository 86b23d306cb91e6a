package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/internal/devtools/docgen"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/internal/tlsfiles"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// Runs the code blocks of each documentation page in order, in an empty directory. A shell block must succeed, and a
// console transcript must produce the output shown. HTML comments in the page steer the test: "test: prints TEXT"
// gives the output of the next Go block, and "test: skip; REASON" skips the next block. See runDirective for the rest.
func TestDocumentedExamples(t *testing.T) {
	t.Parallel()
	for page, slow := range map[string]bool{
		"../README.md": true, "brokers.md": true, "embed.md": true, "migrate.md": true, "runbooks.md": true, "workbench.md": true,
		"benchmarks.md": false, "errors.md": false, "install.md": false, "kafka.md": false, "limits.md": false, "operations.md": false,
		"page.md": false, "security.md": false, "settings.md": false, "testing-your-program.md": false, "upgrade.md": false,
		"loading-files.md": false, "schemas.md": false,
	} {
		t.Run(filepath.Base(page), func(t *testing.T) {
			examples := readExamples(t, page)
			if slow {
				testmode.SkipUnlessExhaustive(t, "it compiles programs or waits for clusters")
			}
			t.Parallel()
			s, directive := newExampleSession(t), ""
			for _, e := range examples {
				t.Logf("%s:%d", page, e.Line)
				if e.Kind == "test" {
					directive = e.Text
					s.runDirective(directive)
					continue
				}
				if !strings.HasPrefix(directive, "skip; ") && s.hasTools(e.Text) {
					s.runBlock(e, directive)
				}
				directive = ""
			}
		})
	}
}

func TestDocumentedTombstoneKeepsItsKeyWhole(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(docgen.Dir(), "kafka.md"))
	require.NoError(t, err)
	command := regexp.MustCompile("write a tombstone[^`]*`([^`]+)`").FindSubmatch(page)
	require.NotNil(t, command)

	s := newExampleSession(t)
	s.mustRun("export LOGBOOK_BROKERS=./data")
	s.mustRun("logbook topic create t --partitions 1 --set cleanup.policy=compact")
	for _, key := range []string{"user:42", "a: b=c", "-$HOME *"} {
		fill := strings.NewReplacer("TOPIC", "t", "PARTITION", "0", "KEY", key)
		s.mustRun(fill.Replace(string(command[1])))

		out, err := s.run("logbook consume t --last 1 --json")
		require.NoError(t, err, out)
		assert.Contains(t, out, fmt.Sprintf(`"key":%q`, key))
		assert.Contains(t, out, `"value":null`)
	}
}

// The manual's exactly-once loop resumes after a run that was killed just before its commit.
func TestAlertsExampleRestarts(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles programs")
	t.Parallel()

	examples := readExamples(t, "embed.md")
	i := slices.IndexFunc(examples, func(e docgen.Example) bool {
		return strings.HasPrefix(e.Text, "// Alerts ")
	})
	require.GreaterOrEqual(t, i, 0)

	for name, address := range map[string]string{
		"embedded":        "./data",
		"native protocol": "logbook://127.0.0.1:9400",
		"Kafka protocol":  "kafka://127.0.0.1:9092",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newExampleSession(t)
			source := examples[i].Text
			where := filepath.Join(s.dir, "data")
			if name != "embedded" {
				s.awaitOutput(s.start("server", "logbook serve"), "broker is serving")
				where = s.toActual.Replace(address)
				source = strings.NewReplacer(
					`/engine"`, `/engine/opener"`,
					`engine.Open("data", engine.Options{})`, fmt.Sprintf("opener.Open(%q)", where),
				).Replace(source)
			}

			s.mustRun("export LOGBOOK_BROKERS=" + address)
			s.mustRun("logbook topic create flights && logbook topic create alerts")
			s.mustRun("echo DTW:delayed | logbook produce flights -K :")
			abandonAlert(t, where)

			s.runGo(source, "alerts committed: 1")
			s.expectOutput("logbook consume alerts", "DTW is delayed")
		})
	}
}

// abandonAlert leaves a transaction of the Alerts example open, with an alert and its offset. It
// outlasts both timeouts, so a program that waits for it fails the test.
func abandonAlert(t *testing.T, where string) {
	log, err := opener.Open(where)
	require.NoError(t, err)

	flights := stream.Partition{Topic: "flights"}
	p := txntest.Start(t, log.Transport(), "alerting-1", 5*exampleTimeout)
	p.Append(stream.Partition{Topic: "alerts"}, record.Record{Value: []byte("abandoned")})
	p.AddOffsets("alerting", map[stream.Partition]int64{flights: 1})
	require.NoError(t, log.Close())

	log, err = opener.Open(where)
	require.NoError(t, err)
	defer log.Close()

	_, err = log.Transport().StableOffsets(t.Context(), "alerting", []stream.Partition{flights})
	require.ErrorIs(t, err, failure.Undecided, "the transaction is still open")
}

func readExamples(t *testing.T, page string) []docgen.Example {
	data, err := os.ReadFile(filepath.Join(docgen.Dir(), page))
	require.NoError(t, err)
	examples, err := docgen.ParseExamples(string(data))
	require.NoError(t, err, page)
	return examples
}

func (s *exampleSession) runBlock(e docgen.Example, directive string) {
	switch {
	case e.Kind == "go":
		want, ok := strings.CutPrefix(directive, "prints ")
		require.True(s.t, ok, "a Go example needs a prints or skip directive")
		s.runGo(e.Text, want)
	case e.Kind == "console":
		for _, step := range strings.Split("\n"+e.Text, "\n$ ")[1:] {
			command, want, _ := strings.Cut(step, "\n")
			s.expectOutput(command, want)
		}
	case e.Kind != "sh":
		require.Contains(s.t, []string{"ini", "json", "python", "text"}, e.Kind, "unknown language")
	case e.Text == "logbook cluster\n":
		p := s.start("server", "logbook cluster --first-port 0")
		s.writeFile(".exports", s.readFile(".exports")+"\n"+s.awaitOutput(p, `export LOGBOOK_BROKERS=.*\n`))
		s.awaitHealthy()
	case strings.HasPrefix(e.Text, "logbook serve"):
		s.awaitOutput(s.start("server", e.Text), "broker is serving")
	default:
		s.mustRun(e.Text)
	}
}

// runDirective executes a "<!-- test: ... -->" comment in a documentation page. Such a comment performs a step that
// has no code block, such as starting a broker.
func (s *exampleSession) runDirective(directive string) {
	verb, rest, _ := strings.Cut(directive, " ")
	args := strings.Fields(rest)
	switch verb {
	case "skip;", "prints": // the caller handles these two directives when it reaches the next code block
	case "run":
		s.mustRun(rest)
	case "broker":
		s.awaitOutput(s.start("server", "logbook serve"), "broker is serving")
		s.mustRun("logbook topic create flights && echo DTW:delayed | logbook produce flights -K :")
	case "stop":
		s.processes[cmp.Or(rest, "server")].stop(os.Interrupt)
	case "await": // wait until a broker's row has the given STATE and VOTE
		row := fmt.Sprintf(`(?m)^%s .* %s +%s `, args[0], args[1], args[2])
		s.awaitMatch("logbook cluster status", row)
	case "other-cluster": // start a second Logbook broker, which plays the Apache Kafka cluster in the examples
		b := startBroker(s.t, "--kafka-port", s.ports["kafka-1:9092"])
		b.must("", "topic", "create", "orders")
		b.must("a\nb\n", "produce", "orders")
	case "production-cluster":
		for _, e := range readExamples(s.t, "brokers.md") {
			if strings.Contains(e.Text, "LOGBOOK_PEERS") && s.hasTools(e.Text) {
				s.mustRun(e.Text)
			}
		}
		s.startMachines("1", "2", "3")
	case "start":
		s.startMachines(args...)
	case "kill":
		for _, id := range args {
			s.processes[id].stop(os.Kill)
		}
	case "wipe":
		for _, id := range args {
			require.NoError(s.t, os.RemoveAll(filepath.Join(s.dir, "machine-"+id)))
		}
	case "healthy":
		s.awaitHealthy()
	case "corrupt":
		s.writeFile(args[0], strings.Replace(s.readFile(args[0]), args[1], strings.ToUpper(args[1]), 1))
	case "transactional-producer": // start a producer with the given ID, and leave a transaction open in the topic, if one is given
		token, err := s.run("echo $LOGBOOK_TOKEN")
		require.NoError(s.t, err)
		c, err := client.New(client.Options{Brokers: []string{s.toActual.Replace("10.0.0.1:9400")}, Token: strings.TrimSpace(token)})
		require.NoError(s.t, err)
		defer c.Close()
		p := txntest.Start(s.t, c.Stream().Transport(), args[0], 15*time.Minute)
		if len(args) > 1 {
			p.Append(stream.Partition{Topic: args[1]}, record.Record{Value: []byte("undecided")})
		}
	case "kafka-client":
		s.checkKafkaClient(s.readFile(rest))
	default:
		s.t.Fatalf("unknown directive %q", directive)
	}
}

// startMachines starts a local broker for each given machine of the example cluster in docs/brokers.md. It uses the
// documented settings files, overriding only the addresses and data directories.
func (s *exampleSession) startMachines(ids ...string) {
	s.mustRun("export LOGBOOK_BROKERS=10.0.0.1:9400,10.0.0.2:9400,10.0.0.3:9400")
	for _, id := range ids {
		profile, host := "./broker-"+id+".env", "10.0.0."+id
		s.writeFile(profile, s.toActual.Replace(s.readFile(profile)))
		s.start(id, fmt.Sprintf("logbook serve --profile %s --data machine-%s --host 127.0.0.1 --port 0 --broker-port %s --kafka-port %s",
			profile, id, s.ports[host+":9400"], s.ports[host+":9092"]))
	}
	if len(ids) == 3 {
		s.awaitHealthy()
	}
}

// awaitHealthy waits for an active controller, three live voters, and no unhealthy or moving partitions.
func (s *exampleSession) awaitHealthy() {
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		out, _ := s.run("logbook cluster status")
		assert.Regexp(t, `active controller.*\n.*\n(.* alive +yes +(0|unknown) .*\n){3}(unclean.*\n)?$`, out)
	}, exampleTimeout, examplePoll)
}

// checkKafkaClient connects franz-go with the settings in a Java properties file. It needs no other tools, so TLS,
// SASL and the ACLs are always tested end to end.
func (s *exampleSession) checkKafkaClient(properties string) {
	property := func(name string) string {
		match := regexp.MustCompile(name + `="?([^"\n]+)`).FindStringSubmatch(properties)
		require.NotNil(s.t, match, name)
		return match[1]
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), exampleTimeout)
	defer cancel()
	config, err := tlsfiles.Client(property("ssl.truststore.location"))
	require.NoError(s.t, err)
	mechanism := scram.Auth{User: property("username"), Pass: property("password")}.AsSha512Mechanism()
	require.Equal(s.t, mechanism.Name(), property("sasl.mechanism"))
	c, err := kgo.NewClient(kgo.SeedBrokers(property("bootstrap.servers")), kgo.DialTLSConfig(config), kgo.SASL(mechanism),
		kgo.ConsumerGroup("dashboards"), kgo.ConsumeTopics("flights"), kgo.MetadataMinAge(examplePoll))
	require.NoError(s.t, err)
	defer c.Close()
	require.NoError(s.t, c.ProduceSync(ctx, &kgo.Record{Topic: "flights", Value: []byte("landed")}).FirstErr())
	for last := ""; last != "landed"; {
		fetches := c.PollFetches(ctx)
		require.NoError(s.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { last = string(r.Value) })
	}
	require.ErrorIs(s.t, c.ProduceSync(ctx, &kgo.Record{Topic: "salaries"}).FirstErr(), kerr.TopicAuthorizationFailed)
}
