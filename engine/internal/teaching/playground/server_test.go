package playground

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// newCaller returns a function that formats a request and sends it to one new Server.
func newCaller(t *testing.T) func(format string, args ...any) response {
	var server Server
	return func(format string, args ...any) (r response) {
		require.NoError(t, json.Unmarshal([]byte(server.Handle(fmt.Sprintf(format, args...))), &r))
		return r
	}
}

func TestTakingOverAGuidedRun(t *testing.T) {
	call := newCaller(t)
	opened := call(`{"op": "open", "text": "acks-1/safe"}`)
	require.Equal(t, "solved", opened.Added.Events[len(opened.Added.Events)-1].Kind)

	rejected := call(`{"op": "act", "text": "drop", "message": 99999, "at": 100}`)
	assert.Contains(t, rejected.Error, "no longer in flight")
	assert.Equal(t, opened.Added.End, rejected.Added.End, "a rejected move must not discard the future")

	branched := call(`{"op": "act", "text": "kill:2", "at": 9007199254740991}`)
	require.True(t, branched.Reset)
	assert.Empty(t, branched.Guide)
	assert.Equal(t, opened.Added.End+actionTimeShift, branched.Added.End)
	for _, e := range branched.Added.Events {
		assert.NotEqual(t, "solved", e.Kind, "the verdict applies only to the script")
	}
}

func TestExportEndsAtThePosition(t *testing.T) {
	testOf := func(moves string) string {
		s := start(t, "sandbox", false)
		require.NoError(t, s.Play(moves))
		return s.exportTest()
	}
	const all = "produce:0:all wait:100 kill:1 wait:900 produce:2:1"

	call := newCaller(t)
	call(`{"op": "open", "text": "sandbox"}`)
	call(`{"op": "act", "text": %q, "at": 0}`, all)
	for at, moves := range map[float64]string{
		0: "", 12: "produce:0:all wait:10", 100: "produce:0:all wait:100",
		100.25: "produce:0:all wait:100 kill:1", 5000: all,
	} {
		exported := call(`{"op": "export", "at": %g}`, at)
		assert.Equal(t, testOf(moves), exported.Test, at)
		assert.Equal(t, 1000.25, exported.Added.End, "the run keeps its later moves")
	}

	guide := call(`{"op": "open", "text": "tour"}`).Guide
	assert.NotContains(t, call(`{"op": "export", "at": %g}`, guide[0].End).Test, "KillProcess")
	assert.Contains(t, call(`{"op": "export", "at": 0}`).Test, "KillProcess")
}
