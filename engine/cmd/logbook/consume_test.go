package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
)

func TestKcatCompatibleFlags(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	a.must(`{"topic":"x","partition":0,"offset":0,"tstype":"create","ts":1700000000123,"broker":1,"headers":["h","1"],"key":"k","payload":"v"}`, "produce",
		"-t", "t", "--format", "json")
	a.must("l\t%w", "produce", "t", "-K", `\t`)
	assert.Equal(t, "1700000000123 k v h=1 100%\n", a.must("", "consume", "-t", "t", "-c", "1", "-o", "beginning", "-e", "--format", `%T %k %s %h 100%%\n`))
	assert.Equal(t, "l:%w\n", a.must("", "consume", "t", "-o", "-1", "-K", ":"))
	assert.Empty(t, a.must("", "consume", "t", "-o", "end"))
	assert.Equal(t, "k", a.must("", "consume", "t", "-o", "s@1600000000000", "--until", "1", "--format", "%k"))
	assert.Contains(t, a.must("", "consume", "t", "-J"), `"timestamp_ms":1700000000123`)
	assert.Regexp(t, `(?m)^t/0 +1 +0 +1 +1 +0 +2 +\d+ B$`, a.must("", "topic", "describe", "t"))
	assert.Contains(t, a.must("", "status", "t"), "t/0: leader 1")
	assert.Contains(t, a.must("", "version"), "logbook ")

	// A reset shows the offsets that the group had committed before.
	assert.Equal(t, "PARTITION  BEFORE   NOW\nt/0        nothing  2\n", a.must("", "group", "reset", "g", "t", "--to", "end"))
	assert.Contains(t, a.must("", "group", "reset", "g", "--to", "earliest", "--dry-run"), "t/0        2       0\n")
	var output []resetJSON
	require.NoError(t, json.Unmarshal([]byte(a.must("", "group", "reset", "g", "--shift-by", "-1", "--json")), &output))
	require.Len(t, output, 1)
	assert.Equal(t, []int64{2, 1}, []int64{output[0].Before, output[0].Offset})
	assert.Equal(t, "PARTITION  BEFORE  NOW\nt/0        1       2\n", a.must("", "group", "reset", "g", "t:0", "--to", "99"), "clamped to the log end")
	assert.Equal(t, "PARTITION  BEFORE  NOW\nt/0        2       2\n", a.must("", "group", "reset", "g", "--shift-by", "0"), "a shift of 0 keeps the offset")
	_, errOut, code := run(t, "", "group", "reset", "nothing", "--broker", a.address)
	assert.Equal(t, exitUnknown, code, errOut)
}

// stopAtOutput runs a command that gets a signal during its first write, which returns err.
func stopAtOutput(t *testing.T, line string, err error) ending {
	ctx, signal := context.WithCancel(t.Context())
	defer signal()

	out := onWrite(func() error {
		signal()
		return err
	})
	return runWithOutput(ctx, nil, out, io.Discard, line)
}

func TestStoppedGroupCommitsWhatItPrinted(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	for topic, target := range map[string]string{
		"directory": t.TempDir(),
		"native":    cluster.Server(1).Address(),
		"kafka":     "kafka://" + cluster.Bootstrap(),
	} {
		args := topic + " --timeout 1m -b " + target
		mustRunCommand(t, "", "topic create "+args)
		mustRunCommand(t, "a\n", "produce "+args)

		for group, c := range map[string]struct {
			flags, unread string
			writeErr      error
			code          int
			interrupted   bool
		}{
			"endless":      {},
			"below-count":  {flags: " --count 2", interrupted: true},
			"at-count":     {flags: " --count 1"},
			"failed-write": {writeErr: syscall.EPIPE, code: exitFailed, unread: "a\n"},
		} {
			group += "-" + topic
			mustRunCommand(t, "", "group reset "+group+" "+args)

			end := stopAtOutput(t, "consume "+args+" --group "+group+c.flags, c.writeErr)
			assert.Equal(t, c.code, end.code, group)
			assert.Equal(t, c.interrupted, end.interrupted, group)
			assert.NotContains(t, end.stderr, "commit", group)
			assert.Equal(t, c.unread, mustRunCommand(t, "", "consume "+args+" --from-group "+group), group)
		}
	}
}

func TestStoppedGroupCommitsUpToAnUndecodedRecord(t *testing.T) {
	t.Parallel()
	ctx, signal := context.WithCancel(t.Context())
	defer signal()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		signal()
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer registry.Close()

	const rest = "\x00\x00\x00\x00\x01b\nc\n"
	args := "t -b " + t.TempDir()
	mustRunCommand(t, "", "topic create "+args)
	mustRunCommand(t, "a\n"+rest, "produce "+args)

	end := runCommand(ctx, nil, io.Discard, "consume "+args+" -g g --schema-registry "+registry.URL)
	assert.Equal(t, "a\n", end.stdout)
	assert.Zero(t, end.code)
	assert.Equal(t, rest, mustRunCommand(t, "", "consume "+args+" --from-group g"))
}

func TestStoppedGroupGivesUpOnItsCommit(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for a timeout")
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	cluster.CreateTopic("t", 1, nil)
	cluster.Produce("t", "a")
	cluster.DelayRequests(kafkatest.Requests{Type: "OffsetCommit", Count: -1}, time.Hour)

	end := stopAtOutput(t, "consume t -g g -b kafka://"+cluster.Bootstrap(), nil)
	assert.Equal(t, "a\n", end.stdout)
	assert.Zero(t, end.code)
	assert.Contains(t, end.stderr, "group g may get some records again: the last commit failed")

	end = stopAtOutput(t, "consume t -g h --count 1 -b kafka://"+cluster.Bootstrap(), nil)
	assert.True(t, end.interrupted)
	assert.NotContains(t, end.stderr, errCountReached.Error())
}
