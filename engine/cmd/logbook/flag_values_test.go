package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Common variations of a command line either work as intended or fail with a specific error.
func TestArgumentVariants(t *testing.T) {
	run := startInProcess(t)
	must := func(in string, typed ...string) (string, string) {
		t.Helper()
		out, errOut, err := run(in, typed...)
		require.NoError(t, err, "%v %s", typed, errOut)
		return out, errOut
	}
	must("", "topic", "create", "flights", "-p", "12")
	must("", "topic", "create", "twice", "--set", "retention.ms=1d", "--set", "retention.ms=24h")
	must("a\nb\n", "produce", "flights", "-p", "010", "--acks", "All", "--format", "Lines")
	must("", "group", "reset", "g", "flights:0,10")
	must("c\n", "produce", "twice/0", "--acks", " all")
	for _, c := range []struct{ typed, out, note string }{
		{"consume flights -p 010", "a\nb\n", ""},
		{"consume flights/10", "a\nb\n", ""},
		{"consume flights:10", "a\nb\n", ""},
		{"consume flights flights", "a\nb\n", ""},
		{"consume flights,flights", "a\nb\n", ""},
		{"consume flights -p 0 -p 10", "a\nb\n", "--partition was given more than once; using 10 instead of 0"},
		{"consume flights -p 10 -p 10", "a\nb\n", ""},
		{"consume flights -o end", "", "flights has no records at or after end"},
		{"consume flights -p 3", "", "flights has no records"},
		{"consume flights --until 2001-01-31T12:00Z", "", "no records between"},
		{"consume flights --from 1_day -c 1", "a\n", ""},
		{"consume flights -p 10 -o -0", "", "no records at or after -0"},
		{"consume flights -p 10 -c 1 --format tsv", "tsv", "prints no record data"},
		{"consume flights -p 10 -c 1 --format 100%%", "100%", "prints no record data"},
		{"consume flights --from 1d_2h --timeout 1_min -c 1", "a\n", ""},
		{"consume flights -c 1 --encoding HEX", "61\n", ""},
		{"consume flights -c 1 --format json -p 10", `"value":"a"`, ""},
		{"status flights/10", "flights/10: leader 1", ""},
		{"group reset g flights/10 --to end --dry-run", "flights/10  0       2\n", ""},
		{"group reset g flights/10 --to 99 --dry-run", "flights/10  0       2\n", "out of range in flights/10 (0 to 2)"},
		{"group reset g flights/10 --shift-by -5 --dry-run", "flights/10  0       0\n", "out of range in flights/10 (0 to 2)"},
		{"group reset g flights --to 1700000000000 --dry-run", "flights/10  0        2\n", "and 9 more; using the nearest valid offset"},
		{"group reset g flights/10 --to 1700000000000 --dry-run", "flights/10  0       2\n", "write s@1700000000000"},
		{"group reset g flights/10 --to 1700000000 --dry-run", "flights/10  0       2\n", "write s@1700000000000"},
		{"topic alter twice --set retention.ms=7", "changed twice\n", "retention.ms=7 deletes records almost immediately"},
		{"topic alter twice --set retention.bytes=10", "changed twice\n", "as in 10GB"},
		{"topic alter twice --set retention.ms=7d --set retention.bytes=1kB", "changed twice\n", ""},
	} {
		words := strings.Fields(c.typed)
		for i, w := range words {
			words[i] = strings.ReplaceAll(w, "_", " ")
		}
		out, errOut := must("", words...)
		if strings.Contains(c.out, ":") || strings.HasPrefix(c.typed, "group") {
			assert.Contains(t, out, c.out, c.typed)
		} else {
			assert.Equal(t, c.out, out, c.typed)
		}
		if c.note == "" {
			assert.Empty(t, errOut, c.typed)
		}
		assert.Contains(t, errOut, c.note, c.typed)
	}
	began := time.Now()
	out, _ := must("", "consume", "flights/10", "--follow", "--until", began.Add(1500*time.Millisecond).UTC().Format(time.RFC3339Nano))
	assert.Equal(t, "a\nb\n", out, "--until ends --follow even on an idle topic")
	assert.GreaterOrEqual(t, time.Since(began), 1500*time.Millisecond)
	for typed, want := range map[string]string{
		"consume flights -p x":                       `--partition is "x"; it must be an integer`,
		"consume flights -p ''":                      "--partition is empty",
		"consume flights --group ''":                 "--group is empty",
		"consume flights --json=yes":                 "true or false",
		"consume flights --timeout 10":               "use a number with a unit",
		"consume flights --timeout -1s":              "cannot be negative",
		"consume flights -o 2001-01-31":              "no time zone; write 2001-01-31T00:00Z",
		"consume ''":                                 "argument 1 is empty",
		"consume FLIGHTS":                            "did you mean flights?",
		"group describe G":                           "did you mean g?",
		"copy a b --topic ''":                        "--topic is empty",
		"cluster drain 12":                           "broker 12 does not exist",
		"sim table --seeds 0":                        "at least 1",
		"topic list --broker ''":                     "--broker is empty",
		"topic list --broker a:1?tls=on":             "only host:port",
		"topic create ''":                            "argument 1 is empty",
		"topic create t --set retentionms=1d":        "did you mean retention.ms?",
		"topic create t --set RETENTION_MS=1d":       "did you mean retention.ms?",
		"bench --size 1kx":                           "use bytes or a unit",
		"bench --size 2GB":                           "the maximum is 16773120 bytes",
		"bench --rate fast":                          `--rate is "fast"; it must be a number`,
		"topic move flights 0 --to 1,x":              "it must be a comma-separated list of integers",
		"bench --rate NaN":                           "--rate and --warm-up",
		"cluster --first-port 65534":                 "ports are from 1 to 65535",
		"cluster --first-port -1":                    "ports are from 1 to 65535",
		"cluster --controller raft --first-port 0":   "unknown controller \"raft\"",
		"cluster --acks some --first-port 0":         "leader, all or quorum",
		"cluster --data /dev/null/x --first-port 0":  "not a directory",
		"topic create t —partitions 3":               "type --partitions",
		"topic create t –p 3":                        "type --partitions",
		"consume flights −−from=end":                 "type --from",
		"topic create t --set log.retention.hours=1": "did you mean retention.ms?",
		"topic create t --set retention.days=7":      "did you mean retention.ms?",
		"topic create t --set message.max.bytes=1":   "did you mean max.message.bytes?",
		"topic create t --set segment.bytes=3GB":     "from 1024 to 2147483647",
		"produce flights/12":                         "has partitions 0 to 11",
		"produce flights/1 -p 2":                     "names a partition, and --partition is 2",
		"produce flights -p 12":                      "has partitions 0 to 11",
	} {
		words := strings.Fields(typed)
		for i, w := range words {
			words[i] = strings.ReplaceAll(w, "''", "")
		}
		if strings.Contains(typed, "--broker") || strings.HasPrefix(typed, "cluster --") {
			root := rootCommand()
			root.SetArgs(words)
			assert.ErrorContains(t, root.ExecuteContext(t.Context()), want, typed)
			continue
		}
		_, _, err := run("", words...)
		assert.ErrorContains(t, err, want, typed)
	}
}
