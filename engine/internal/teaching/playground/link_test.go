package playground

import (
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

func TestInvalidLinks(t *testing.T) {
	run := func(actions string) string { return "v1/sandbox/safe/" + actions + "/00000000" }
	for link, want := range map[string]string{
		"kip-1":                                 "no scenario",
		"tour/step=6":                           "no step",
		"sandbox/at=NaN":                        "not a position",
		"sandbox/page=1":                        "not a position",
		"%zz":                                   "invalid URL escape",
		"v2/sandbox/safe//00000000":             `version "v2"`,
		"v1/sandbox/safe/kill:1,wa":             "incomplete",
		strings.Repeat("x", 1<<20):              "the limit is 16384",
		run("kill:4"):                           "not a valid action",
		run("resend:1"):                         "only if that has failed",
		run("produce:1:all,resend:1"):           "only if that has failed",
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

func TestLinkFromASentence(t *testing.T) {
	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("produce:0:all wait:50"))
	for link, at := range map[string]float64{s.Link(): 50, s.linkAt(20.25): 20.25, "tour": 0} {
		for _, end := range []string{".", ">", "%3E", ").", "”,"} {
			opened, warning, err := openLink(link + end)
			require.NoError(t, err, link+end)
			assert.Empty(t, warning)
			assert.Equal(t, at, opened.opensAt)
		}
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

func TestLinkKeepsThePosition(t *testing.T) {
	guided, own := start(t, "tour", false), start(t, "sandbox", false)
	require.NoError(t, own.Play("produce:0:all wait:50 kill:2 wait:50"))
	for _, c := range []struct {
		run      *Session
		at, want float64
	}{
		{guided, 0, 0}, {guided, 5, 5}, {guided, 6, 15}, {guided, 1e9, guided.Recording.End}, {own, 0, 0}, {own, 50.3, 50.25}, {own, 1e9, 100},
	} {
		link := c.run.linkAt(c.at)
		s, warning, err := openLink(link)
		require.NoError(t, err, link)
		assert.Empty(t, warning, link)
		assert.Equal(t, c.want, s.opensAt, link)
		assert.Equal(t, c.run.Link(), s.Link(), "the run after the position is kept")
	}
}

// testdata/1.2/links.txt holds links that release 1.2 made, each followed by the outcome that it showed. A failure
// means that the brokers' messages or timing have changed, so that shared links no longer replay as they did.
func TestLinksOfRelease12(t *testing.T) {
	data, err := os.ReadFile("testdata/1.2/links.txt")
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	for i := 0; i < len(lines); i += 2 {
		t.Run(fmt.Sprint("line ", i+1), func(t *testing.T) {
			if len(lines[i]) > 200 {
				testmode.SkipUnlessExhaustive(t, "a long run")
			}
			s, warning, err := openLink(lines[i])
			require.NoError(t, err)
			// In this run a wiped replica gets its new log a heartbeat later than in 1.2, once it is
			// no longer eligible to lead.
			retimed := strings.HasSuffix(lines[i], "/895fbaa5")
			assert.Equal(t, retimed, warning != "", warning)
			var writes []string
			for _, w := range s.writes {
				writes = append(writes, w.Value+":"+w.State)
			}
			assert.Equal(t, lines[i+1], fmt.Sprintf("\tlogs %s; writes %v; read %v; violations %d; solved %v",
				summarize(s.lastFrame()), writes, s.consumed, len(s.Violations()), s.solvedIn > 0))
		})
	}
}
