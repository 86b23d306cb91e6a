package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/kafkatest"
	"logbook/engine/metadata"
	"logbook/engine/record"
)

func TestConnectionHints(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--token", "a token of sixteen and more")
	for flags, want := range map[string]string{
		"":                                     "pass the cluster token with --token",
		"--token wrong":                        "add --user if it is a password",
		"--user alice --token wrong":           "alice needs the right password",
		"--timeout 1s -b kafka://" + b.address: "LOGBOOK_KAFKA_PORT|--broker host:port",
	} {
		_, stderr, code := run(t, "", strings.Fields("topic list -b "+b.address+" "+flags)...)
		assert.NotZero(t, code, flags)
		assert.Regexp(t, want, stderr, flags)
	}
	_, stderr, code := run(t, "", "bench", "-b", b.address)
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, stderr, "pass the cluster token with --token")
}

func TestCommandsOnEveryKindOfLog(t *testing.T) {
	t.Parallel()
	a := startBroker(t, "--kafka-external-port", "0")
	targets := map[string]string{"logbook": a.address, "kafka": "kafka://" + a.kafkaExternal, "directory": filepath.Join(t.TempDir(), "new")}
	if brokers := os.Getenv("LOGBOOK_TEST_KAFKA"); brokers != "" {
		targets["apache"] = "kafka://" + brokers
	}
	for kind, target := range targets {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			name := fmt.Sprint(kind, time.Now().UnixNano())
			for _, step := range []struct {
				args, want string
				code       int
			}{
				{"topic create @ -p 2 --if-not-exists --set retention.ms=1d", "2 partitions", 0},
				{"topic create @ -p 3 --if-not-exists", "already exists.*partitions=2, not 3", 0},
				{"topic create @", "exists", exitFailed},
				{"topic list", "@ +2", 0},
				{"produce @/1 --format csv", "3 records", 0},
				{"consume @ --last 1", `^{"n":3}\n$`, 0},
				{"group reset @ @:0", "@/0", 0},
				{"group describe @", "@/1 +nothing +3 +3", 0},
				{"group reset @ --to latest", "@/1 +nothing +3", 0},
				{"group delete-offsets @ @", "deleted", 0},
				{"group delete-offsets @ @", "no committed offsets", exitFailed},
				{"group describe misspelled", "group .misspelled. does not exist", exitUnknown},
				{"topic trim @ --before 2", "beyond the end of @/0.*nothing was deleted", exitFailed},
				{"topic trim @ --before end --dry-run", "@/1 +0 +3", 0},
				{"topic trim @ --before -2", "@/1 +0 +1", 0},
				{"consume @ --from 0 -c 1", `^{"n":2}.*deleted from @/1`, 0},
				{"topic trim @ --before end", "@/1 +1 +3", 0},
				{"topic describe @", "3 +3.*retention.ms.*86400000", 0},
				{"topic add-partitions @ 1", "3 partitions", 0},
				{"topic delete @", "deleted", 0},
			} {
				out, stderr, code := run(t, "n\n1\n2\n3\n", append(strings.Fields(strings.ReplaceAll(step.args, "@", name)), "-b", target)...)
				assert.Equal(t, step.code, code, "%s: %s", step.args, stderr)
				assert.Regexp(t, "(?s)"+step.want, strings.ReplaceAll(out+stderr, name, "@"), step.args)
			}
		})
	}
}

func TestAMistypedDirectoryIsNotCreated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "typo")
	_, stderr, _ := run(t, "", "topic", "list", "-b", dir)
	assert.Contains(t, stderr, "not a Logbook data directory")
	assert.NoDirExists(t, dir)
}

// --timeout limits the retries of every Kafka request, not only the first.
func TestTimeoutAppliesToKafkaRequests(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	c.DelayRequests(kafkatest.Requests{Type: "ListOffsets"}, 20*time.Second)
	out, _, code := run(t, "", "topic", "describe", "t", "--timeout", "500ms", "-b", "kafka://"+c.Bootstrap())
	assert.NotZero(t, code, out)
	c.Heal()
}

// -b ignores LOGBOOK_CONTROLLER, so the error for a cluster broker's directory must not advise it.
func TestDirectoryOfAClusterBroker(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	journal, _, err := metadata.OpenRaftLog(filepath.Join(dir, "__cluster_metadata"), commitlog.Options{})
	require.NoError(t, err)
	require.NoError(t, journal.WriteRaftLog([]record.Record{{Key: []byte("state"), Value: []byte("{}")}}, false))
	require.NoError(t, journal.Close())

	_, stderr, code := run(t, "", "topic", "list", "-b", dir)
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, stderr, "start that broker")
	assert.NotContains(t, stderr, "LOGBOOK_CONTROLLER")
}
