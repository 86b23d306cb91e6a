package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDecoding(t *testing.T) {
	for _, c := range []struct {
		as         encoding
		text, want string
		fails      bool
	}{
		{"text", "a b", "a b", false}, {"hex", "00ff", "\x00\xff", false}, {"hex", "00FF", "\x00\xff", false}, {"hex", "", "", false}, {"hex", "0xff", "", true},
		{"hex", "f", "", true},
		{"base64", "YQ==", "a", false}, {"base64", "YQ", "a", false}, {"base64", "/+8=", "\xff\xef", false}, {"base64", "_-8=", "\xff\xef", false},
		{"base64", "_-8", "\xff\xef", false}, {"base64", "", "", false},
		{"base64", "YQ=", "", true}, {"base64", "YQ===", "", true}, {"base64", "====", "", true}, {"base64", "Y", "", true}, {"base64", "_+8=", "", true},
		{"base64", "Y Q=", "", true},
	} {
		got, err := c.as.decode([]byte(c.text))
		assert.Equal(t, c.fails, err != nil, "%+v", c)
		if err == nil {
			assert.Equal(t, c.want, string(got), "%+v", c)
			assert.NotNil(t, got, "an empty value must not become null: %+v", c)
		}
	}
}

func TestEncodingsAndSeveralTopics(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "one")
	a.must("", "topic", "create", "two")
	a.must("00ff:0a0d\n", "produce", "one", "-K", ":", "--encoding", "hex")
	a.must("/w==\n", "produce", "two", "--encoding", "base64")
	assert.Equal(t, "one has 3 partitions\n", a.must("", "topic", "add-partitions", "one", "2"))
	assert.Contains(t, a.must("", "topic", "ls"), "one ")
	assert.Equal(t, "0a0d\n", a.must("", "consume", "one", "-o", "-1", "--encoding", "hex"))
	assert.Equal(t, "00ff 0a0d\n", a.must("", "consume", "one", "--encoding", "hex", "--format", `%k %s\n`))
	assert.Equal(t, "\xff\n", a.must("", "consume", "two"))
	both := a.must("", "consume", "one", "two", "--encoding", "base64", "--format", `%t %s\n`)
	assert.ElementsMatch(t, []string{"one Cg0=", "two /w=="}, strings.Split(strings.TrimSpace(both), "\n"))
	group := a.must("", "consume", "one", "two", "--group", "g", "-c", "2", "--encoding", "hex")
	assert.ElementsMatch(t, []string{"0a0d", "ff"}, strings.Fields(group))
	_, errOut, code := run(t, "zz\n", "produce", "one", "--encoding", "hex", "--broker", a.address)
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, "line 1: the value is not hex")
	_, errOut, code = run(t, "", "consume", "one", "--encoding", "rot13", "--broker", a.address)
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, errOut, "text, hex or base64")
}
