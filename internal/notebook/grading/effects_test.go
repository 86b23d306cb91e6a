package grading

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The oracle has the cases in which a verdict does change. Many of these are the ways in which
// students try an answer out, which must not cost a right one its point.
func TestDecidingCell(t *testing.T) {
	const (
		pure   = "func a(string) {}"
		reads  = "func a(name string) { os.ReadFile(name) }"
		writes = "func a(dir string) { os.WriteFile(dir+`/log`, nil, 0o600) }"
		staged = "func a(string) { client := stage.Open(stage.Options{}); client.Read() }"
	)
	plain, fresh := checkOf("a(`data`)"), checkOf("a(lab.Fresh(`hw`))")

	for _, c := range []struct {
		answer, cell, check string
		doubts              doubts
	}{
		{pure, "%%\nos.Remove(`data`)", plain, none},
		{staged, "%%\na(`data`)", plain, none},
		{reads, "%%\nfmt.Println(os.Stat(`data`))\na(`data`)", plain, none},
		{reads, "!head -3 data\n%ls\n%env GIVEN 1", plain, none},
		{reads, "[skip-execution]!rm data", plain, none},
		{stubOf("a(string)"), "!rm data", plain, none},

		{pure, "%env TZ UTC", plain, wrongOnes},
		{reads, "%%\nos.WriteFile(`mine`, nil, 0o600)\na(`mine`)", plain, wrongOnes},
		{writes, "%%\na(lab.Fresh(`hw`))", fresh, wrongOnes},

		{reads, "!cat mine > data", plain, all},
		{reads, "%test\nfunc TestA(*testing.T) { os.Remove(`data`) }", plain, all},
		{reads, "%cd ..", plain, all},
		{reads, "import files `os`\n%%\nfiles.Remove(`data`)", plain, all},
		{reads, "import . `os`\n%%\nRemove(`data`)", plain, all},
		{reads, "import `course/files`\n%%\nfiles.Empty(`data`)", plain, all},
		{"func a(string) { lab.Load[int](`n`) }", "%%\nlab.Save(`n`, 1)", plain, all},
	} {
		a, err := load(t, "%env GIVEN 1", stubOf("a(string)"), c.check)
		require.NoError(t, err)
		path := writeNotebook(t, t.TempDir()+"/hw.ipynb", "[markdown]Task", c.answer, c.cell, c.check, "!rm data")
		s, err := a.readSubmission(path)
		require.NoError(t, err)

		for status, hasDoubt := range map[Status]bool{Passed: c.doubts == all, Failing: c.doubts != none} {
			var want *Cell
			if hasDoubt {
				want = s.cells[2]
			}
			assert.True(t, want == s.decidingCell(a.group(a.checks)[0], status), "%s: %+v", status, c)
		}
	}
}
