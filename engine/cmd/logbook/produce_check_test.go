package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

func TestEveryFormatIsCheckedAgainstTheTopic(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	native, kafka := cluster.Server(1).Address(), "kafka://"+cluster.Bootstrap()

	const day = 24 * time.Hour
	at := func(t time.Time) string { return fmt.Sprintf(`{"value":"v","timestamp_ms":%d}`+"\n", t.UnixMilli()) }
	now, old, ahead := at(time.Now()), at(time.Now().Add(-30*day)), at(time.Now().Add(3*day))
	sized := func(n int) string { return "1\n" + `"` + strings.Repeat("x", n-2) + `"` + "\n" }

	const week, small = "retention.ms=7d", "max.message.bytes=1000"
	for i, c := range []struct {
		target, setting, flags, input string
		piped                         bool
		stored                        int
		said                          string
	}{
		{native, week, "--format json", now + old, false, 0, "line 2: .* retention"},
		{native, week, "--format json", old + old + now, true, 3, "retention of .* will delete 2 records"},
		{native, week, "--format jsonl --time-field timestamp_ms", now + old, true, 0, "line 2: .* retention"},
		{native, week, "--format json", at(time.UnixMilli(-1)), false, 1, "^1 record sent"},
		{native, "message.timestamp.before.max.ms=1d", "--format json", now + old, true, 0, "too old"},

		{native, "message.timestamp.after.max.ms=1h", "--format json", now + ahead, false, 0, "future"},
		{t.TempDir(), "message.timestamp.after.max.ms=1h", "--format json", now + ahead, false, 0, "future"},
		{kafka, week, "--format json", now + ahead, false, 0, "future"},
		{native, week, "--format json", now + ahead, false, 2, "^2 records sent"},

		{native, small, "", sized(1000), false, 2, "^2 records sent"},
		{native, small, "--format jsonl", sized(1000), false, 2, "^2 records sent"},
		{native, small, "--format jsonl -H a=b", sized(999), false, 0, "line 2: .* limit of 1000"},
		{kafka, small, "", sized(930), false, 2, "^2 records sent"},
		{kafka, small, "", sized(931), false, 0, "line 2: .* limit of 930"},
		{kafka, small, "--format jsonl -H a=b", sized(927), false, 0, "line 2: .* limit of 928"},
	} {
		args := fmt.Sprintf("t%d --timeout 1m -b %s ", i, c.target)
		mustRunCommand(t, "", "topic create "+args+"--set "+c.setting)

		name := "-"
		if !c.piped {
			name = filepath.Join(t.TempDir(), "input")
			require.NoError(t, os.WriteFile(name, []byte(c.input), 0o600))
		}
		end := runCommand(t.Context(), strings.NewReader(c.input), io.Discard, "produce "+args+name+" "+c.flags)

		assert.Regexp(t, c.said, end.stderr, args)
		assert.Equal(t, c.stored == 0, end.code != 0, args)
		assert.Equal(t, c.stored, strings.Count(mustRunCommand(t, "", "consume "+args), "\n"), args)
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
