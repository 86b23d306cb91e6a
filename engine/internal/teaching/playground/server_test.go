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
