package playground

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/sim"
)

// TestBrowser checks the playground page in Chromium. The WebAssembly build must replay runs exactly as this process
// recorded them, and every Go test that the page generates must compile and pass.
func TestBrowser(t *testing.T) {
	page := os.Getenv("LOGBOOK_PLAYGROUND")
	if page == "" {
		t.Skip("needs Node.js and Chromium; run make test-playground")
	}
	data, err := os.ReadFile(page)
	require.NoError(t, err)
	var packed bytes.Buffer
	// At the default level, Go barely compresses base64. This level gives the size that gzip(1) does.
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	require.NoError(t, err)
	_, err = w.Write(data)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	t.Logf("the page is %d bytes gzipped", packed.Len())
	require.LessOrEqual(t, packed.Len(), 6_000_000)

	links := []string{start(t, tour.Name, false).Link()}
	for _, incident := range incidents {
		links = append(links, start(t, incident.Name, false).Link(), start(t, incident.Name, true).Link())
	}
	for seed := range uint64(8) {
		links = append(links, playRandomly(t, seed, false).Link())
	}
	links = append(links, playAppRandomly(t, 0, false).Link(), playAppRandomly(t, 1, true).Link())
	linksJSON, err := json.Marshal(links)
	require.NoError(t, err)
	film, _, err := sim.Record(sim.Schedule{Config: sim.Config{Controller: "quorum", Acks: "quorum", Length: 4 * time.Second}, Steps: []sim.Step{
		{At: 200 * time.Millisecond, What: "produce", A: 1}, {At: 700 * time.Millisecond, What: "crash", A: 2},
	}})
	require.NoError(t, err)
	embedded, _, err := Embed("kip-966")
	require.NoError(t, err)
	dir := t.TempDir()
	for name, content := range map[string]string{
		"playground.html": string(data), "links.json": string(linksJSON), "film.html": film.Page(), "embedded.html": embedded,
		"recording.html": animation.FilmPage("<b>title</b>", start(t, "acks-1", false).Recording),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	}
	out, err := exec.Command("node", "browser_test.cjs", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Logf("%s", out)

	exported, err := fs.Glob(os.DirFS(dir), "*_test.go")
	require.NoError(t, err)
	require.Len(t, exported, len(links)+4, "KIP-101 under both rules, a branch and the random clicks")
	for i, name := range exported {
		exported[i] = filepath.Join(dir, name)
	}
	out, err = exec.Command("go", append([]string{"test", "-v", "-count=1"}, exported...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, len(exported), strings.Count(string(out), "--- PASS"), "%s", out)
}
