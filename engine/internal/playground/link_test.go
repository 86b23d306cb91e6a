package playground

import (
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestInvalidLinks(t *testing.T) {
	run := func(actions string) string { return "v1/sandbox/safe/" + actions + "/00000000" }
	for link, want := range map[string]string{
		"kip-1":                                 "no scenario",
		"%zz":                                   "invalid URL escape",
		"v2/sandbox/safe//00000000":             `version "v2"`,
		"v1/sandbox/safe/kill:1,wa":             "incomplete",
		strings.Repeat("x", 1<<20):              "the limit is 16384",
		run("kill:4"):                           "not a valid action",
		run("wait:-5"):                          "not a valid action",
		run("set:retention.ms:1"):               "not a valid action",
		run("wait:100000,wait:100000"):          "limited to 180 s",
		run("drop:1:2:Fetch:7"):                 "in flight",
		run(strings.Repeat("fast:1,", 201)):     "limited to 200 moves",
		run(strings.Repeat("produce:2:1,", 53)): "limited to 52 writes",
	} {
		_, _, err := openLink(link)
		assert.ErrorContains(t, err, want, "%.60s", link)
	}
}

func TestLinkDetectsDifferentReplay(t *testing.T) {
	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("produce:0:all wait:50 kill:2"))
	_, warning, err := openLink(url.QueryEscape(s.Link()) + "%20")
	require.NoError(t, err)
	assert.Empty(t, warning, "chat programs escape links")
	_, warning, err = openLink(strings.Replace(s.Link(), "kill:2", "kill:3", 1))
	require.NoError(t, err)
	assert.Contains(t, warning, "differs")
}
