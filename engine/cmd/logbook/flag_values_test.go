package main

import (
	"bytes"
	"context"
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
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/service"
)

// startInProcess starts a broker and returns a function that runs the CLI against it in this process. ACLs are enforced
// only if superUsers is not empty.
func startInProcess(t *testing.T, superUsers ...string) func(in string, typed ...string) (out, errOut string, err error) {
	address := kafkatest.Start(t, kafkatest.Options{Brokers: 1, Configure: func(_ int, c *server.Config) { c.SuperUsers = superUsers }}).Server(1).Address()
	return func(in string, typed ...string) (string, string, error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		var out, errOut bytes.Buffer
		root := rootCommand()
		root.SetIn(strings.NewReader(in))
		root.SetOut(&out)
		root.SetErr(&errOut)
		root.SetArgs(append(typed, "--broker", address))
		err := root.ExecuteContext(ctx)
		return out.String(), errOut.String(), err
	}
}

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

// If one record in the input is too large for the topic, nothing is stored.
func TestOversizedRecordStoresNothing(t *testing.T) {
	run := startInProcess(t)
	for topic, limit := range map[string]int{"usual": 1 << 20, "wide": 3_000_000} {
		typed := []string{"topic", "create", topic}
		if topic == "wide" {
			typed = append(typed, "--set", "max.message.bytes=3MB")
		}
		_, _, err := run("", typed...)
		require.NoError(t, err)
		_, _, err = run("a\n"+strings.Repeat("x", limit+1)+"\nb\n", "produce", topic)
		assert.ErrorContains(t, err, fmt.Sprintf("line 2: the record has %d bytes, over the topic's limit of %d", limit+1, limit))
		assert.ErrorContains(t, err, "nothing was stored")
		_, _, err = run("a\n"+strings.Repeat("x", limit)+"\nb\n", "produce", topic)
		require.NoError(t, err)
		out, _, err := run("", "consume", topic, "--format", `%S\n`)
		require.NoError(t, err)
		assert.Equal(t, fmt.Sprintf("1\n%d\n1\n", limit), out)
	}
	_, _, err := run("\x1f\x8b\x08\x00rest\n", "produce", "usual")
	assert.ErrorContains(t, err, "gzip")
}

// Each spelling of an ACL rule is either normalized or rejected.
func TestACLArgumentVariants(t *testing.T) {
	run := startInProcess(t, service.Anonymous)
	for _, name := range []string{"alice", "bob", "a,b"} {
		_, _, err := run("secret-of-"+name, "user", "set", name)
		require.NoError(t, err)
	}
	_, _, err := run("", "topic", "create", "secret")
	require.NoError(t, err)
	for _, c := range [][5]string{
		{"User:alice", "topic:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"user:alice", "topic:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{" USER: alice ", "Topic: secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"'alice'", "topic:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"a,b", "topic:sec*", "", "a,b may not read topic:sec* everywhere\n", ""},
		{"alice", "topic:secret", "::ffff:10.0.0.1", "alice may not read topic:secret 10.0.0.1\n", ""},
		{"alice", "topic:secret", "2001:DB8:0:0::1", "alice may not read topic:secret 2001:db8::1\n", ""},
		{"alice", "TOPIC:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"alice", "topic:Secret", "", "alice may not read topic:Secret everywhere\n", "did you mean secret?"},
		{"alicia", "topic:secret", "", "alicia may not read topic:secret everywhere\n", `user "alicia" does not exist`},
	} {
		typed := []string{"access", "deny", c[0], "read", c[1]}
		if c[2] != "" {
			typed = append(typed, "--host", c[2])
		}
		out, errOut, err := run("", typed...)
		require.NoError(t, err, "%v", typed)
		assert.Equal(t, c[3], out, "%v", typed)
		assert.Contains(t, errOut, c[4], "%v", typed)
	}
	for _, c := range [][3]string{
		{"alice,bob", "topic:secret", "once for each: alice, then bob"},
		{"User:alice;User:bob", "topic:secret", "once for each: alice, then bob"},
		{"alice bob", "topic:secret", "once for each"},
		{"alice", "topic:secret,other", "contains ','"},
		{"alice", "topic:secret/0", "contains '/'"},
		{"alice", "topic:*secret", "only at the end"},
		{"alice", "group:a*b", "only at the end"},
		{"a*", "topic:secret", "* alone means all users"},
	} {
		_, _, err := run("", "access", "deny", c[0], "read", c[1])
		assert.ErrorContains(t, err, c[2], "%v", c)
	}
	for _, c := range [][3]string{
		{"DescribeConfigs", "topic:secret", "alice may describe configs topic:secret everywhere\n"}, {
			"ALL", "Transactional-Id:x", "alice may all transactional_id:x everywhere\n",
		},
		{"IdempotentWrite", "TransactionalId:x", "alice may idempotent write transactional_id:x everywhere\n"}, {
			"alter", "cluster:kafka-cluster", "alice may alter cluster everywhere\n",
		},
	} {
		out, _, err := run("", "access", "allow", "alice", c[0], c[1])
		require.NoError(t, err, "%v", c)
		assert.Equal(t, c[2], out)
	}
	for _, name := range []string{"a\nb", "\x1b[31mred", strings.Repeat("x", 250)} {
		_, _, err := run("a password", "user", "set", name)
		assert.ErrorContains(t, err, "it must have 1 to 249 bytes and no control characters (bad_request)")
	}
	_, _, err = run("", "quota", "set", "--user", "alice,bob", "--produce", "1MB/s")
	assert.ErrorContains(t, err, "once for each")
	_, _, err = run("", "access", "allow", "alice", "read", "topic:secret", "--host", "")
	assert.ErrorContains(t, err, "--host is empty", "an empty host would match every host")
}

func TestReadPassword(t *testing.T) {
	for in, want := range map[string]string{
		"secret": "", "secret\n": "", "\ufeffsecret\r\n": "", "secret\n\n": "", "secret \n": "surrounding whitespace", "\n": "no password",
		"secret\nother\n": "single line", "s\xe9cret\n": "not UTF-8", "se\x00cret": "control character",
	} {
		var notes bytes.Buffer
		got, err := readPassword(t.Context(), strings.NewReader(in), &notes)
		if err != nil {
			notes.WriteString(err.Error())
		} else {
			assert.Equal(t, "secret", strings.TrimSpace(got), "%q", in)
		}
		assert.Contains(t, notes.String(), want, "%q", in)
		assert.Equal(t, want == "", notes.Len() == 0, "%q: %s", in, notes.String())
	}
}

func TestInspectASegment(t *testing.T) {
	dir := t.TempDir()
	log, err := commitlog.Open(dir, commitlog.Options{})
	require.NoError(t, err)
	_, err = log.Append(record.Record{Value: []byte("a")})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	for typed, want := range map[string]string{"": "offsets 0 to 0", "--frames --from 1": "ends before offset 1", "--frames -c 0": "must be at least 1"} {
		var out bytes.Buffer
		root := rootCommand()
		root.SetOut(&out)
		root.SetArgs(append([]string{"inspect", filepath.Join(dir, commitlog.SegmentName(0)+".log")}, strings.Fields(typed)...))
		if err := root.ExecuteContext(t.Context()); err != nil {
			out.WriteString(err.Error())
		}
		assert.Contains(t, out.String(), want, typed)
	}
}

// Inspecting a data directory suggests the partition directories inside it.
func TestInspectSuggestsPartitionDirectories(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, "topics", "t", "partition-000000")
	require.NoError(t, os.MkdirAll(log, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(log, "log.meta"), nil, 0o644))
	root := rootCommand()
	root.SetArgs([]string{"inspect", dir})
	_, hint := classifyError(root.ExecuteContext(t.Context()))
	assert.Equal(t, "try one of these partition directories: "+log, hint)
}
