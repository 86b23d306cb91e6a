package playground

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReplacedFetchResponseIsExplained(t *testing.T) {
	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("produce:0:all hold:1:2:FetchResponse:0 wait:20"))
	assert.Empty(t, eventTexts(s, "note"))
	require.NoError(t, s.Play("wait:500"))
	assert.True(t, s.writes[0].Acknowledged)
	assert.Regexp(t, "^Broker 2 stops waiting for the held response[^\n]*$", eventTexts(s, "note"))
}
