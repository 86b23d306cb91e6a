package sim_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

func recordExample(t *testing.T, name string) (sim.Film, sim.Result) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("..", "..", "testdata", "sim", name+".json"))
	require.NoError(t, err)
	s, err := sim.DecodeSchedule(data)
	require.NoError(t, err)
	f, r, err := sim.Record(s)
	require.NoError(t, err)
	unwatched, err := sim.Run(s)
	require.NoError(t, err)
	require.Equal(t, unwatched.Hash, r.Hash, "recording changed the run")
	return f, r
}

// The recording of a simulation is consistent: replica changes are in time order, no message arrives before it is
// sent, and every invariant violation appears as an event.
func TestFilm(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long simulation")
	f, r := recordExample(t, "first-alive-quorum-crash")
	assert.Equal(t, "3 brokers, first-alive controller, acks=all, faults: crash", f.Title)
	assert.Equal(t, []string{"flights/0", "flights/1", "routes/0"}, f.Partitions)
	assert.Equal(t, r.Violations, f.Violations)
	held, last := map[[2]int]int{}, int64(0)
	for _, x := range f.Replicas {
		key := [2]int{x.Broker, x.Partition}
		require.LessOrEqual(t, last, x.At)
		require.LessOrEqual(t, x.Keep, held[key], "Keep exceeds the previous log")
		held[key], last = x.Keep+len(x.More), x.At
		require.LessOrEqual(t, x.HW, x.Start+int64(held[key]))
	}
	records := 0
	for _, m := range f.Messages {
		require.True(t, m.Arrived == -1 || m.Arrived >= m.At, "%+v", m)
		if m.Kind == "records" {
			records++
			assert.Contains(t, m.Fields, `"records":["v`)
		}
	}
	assert.Positive(t, records)
	kinds := map[string]int{}
	for _, e := range f.Events {
		kinds[e.Kind]++
		require.LessOrEqual(t, e.At, f.End)
	}
	for _, kind := range []string{"fault", "leads", "write", "acknowledged", "violation"} {
		assert.Positive(t, kinds[kind], kind)
	}
	assert.Equal(t, len(r.Violations), kinds["violation"])
}

// The HTML page loads no external resources and embeds the whole recording.
func TestPage(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long simulation")
	f, _ := recordExample(t, "quorum-leader-crash")
	f.Title = "a </script> & more"
	page := f.Page()
	assert.NotRegexp(t, `(src|href)=|https?://|import\(|fetch\(|url\(`, page)
	assert.Equal(t, 1, strings.Count(page, "</script>"))
	m := regexp.MustCompile(`(?m)^const film = (.*);$`).FindStringSubmatch(page)
	require.NotNil(t, m)
	var shown struct {
		Title    string     `json:"title"`
		Texts    []string   `json:"texts"`
		Messages [][8]int64 `json:"messages"`
		Replicas []any      `json:"replicas"`
	}
	require.NoError(t, json.Unmarshal([]byte(m[1]), &shown))
	assert.Equal(t, f.Title, shown.Title)
	assert.Len(t, shown.Replicas, len(f.Replicas))
	require.Len(t, shown.Messages, len(f.Messages))
	for i, row := range shown.Messages {
		want := f.Messages[i]
		assert.Equal(t, want, sim.FilmMessage{
			At: row[0], Arrived: row[1], From: int(row[2]), To: int(row[3]),
			Kind: shown.Texts[row[4]], Partition: int(row[5]), Text: shown.Texts[row[6]], Fields: shown.Texts[row[7]],
		})
	}
}

// The trace exported for the ShiViz visualizer has valid vector clocks: each event increments its broker's counter,
// and each receive is ordered after the matching send.
func TestShiViz(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long simulation")
	f, _ := recordExample(t, "quorum-leader-crash")
	lines := strings.Split(strings.TrimSpace(f.ShiViz()), "\n")
	require.Zero(t, len(lines)%2)
	require.Greater(t, len(lines), 40)
	own := map[string]int{}
	sent := map[string][]map[string]int{}
	for i := 0; i < len(lines); i += 2 {
		host, said, ok := strings.Cut(lines[i], " ")
		require.True(t, ok)
		var clock map[string]int
		require.NoError(t, json.Unmarshal([]byte(said), &clock))
		own[host]++
		require.Equal(t, own[host], clock[host], lines[i])
		if what, ok := strings.CutPrefix(lines[i+1], "sends "); ok {
			sent[what] = append(sent[what], clock)
		}
		if what, ok := strings.CutPrefix(lines[i+1], "receives "); ok {
			known := false
			for _, s := range sent[what] {
				all := true
				for id, n := range s {
					all = all && clock[id] >= n
				}
				known = known || all
			}
			require.True(t, known, "%s: %s", lines[i], lines[i+1])
		}
	}
}
