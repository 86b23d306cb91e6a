package verdict

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// readCells returns the progress of a notebook in which cell i has sources[i] and printed[i].
func readCells(t *testing.T, sources, printed []string) Progress {
	type object = map[string]any
	var cells []object
	for i, text := range printed {
		cells = append(cells, object{"source": sources[i], "outputs": []object{{"text": text}}})
	}
	data, err := json.Marshal(object{"cells": cells})
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "n.ipynb")
	require.NoError(t, os.WriteFile(path, data, 0o644))

	progress, err := Read(path)
	require.NoError(t, err)
	return progress
}

// This test fails for a new lesson with several exercises until Read can tell them apart.
func TestEachExerciseOfALessonCounts(t *testing.T) {
	lessons := map[string][]string{"lesson 31 of release 1.5.15": {
		"lab.Grade(func() error { return oncall.GradeRollingRestart(provision, intake) })",
		"lab.Grade(func() error { return checkPlanner(addReplicas) })",
	}}
	paths, err := filepath.Glob("../../../[0-9][0-9]-*/README.md")
	require.NoError(t, err)
	for _, path := range paths {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		calls := regexp.MustCompile(`lab\.(Grade|Exercise)\(.*`).FindAllString(string(source), -1)
		if len(calls) > 1 {
			lessons[filepath.Base(filepath.Dir(path))] = calls
		}
	}
	require.Contains(t, lessons, "31-rolling-restart")

	for name, calls := range lessons {
		require.Len(t, calls, 2, name)
		for _, c := range []struct {
			printed []string
			want    Progress
		}{
			{[]string{"PASSED"}, Passed}, // a copy from before the second exercise
			{[]string{"PASSED", "PASSED"}, Passed},
			{[]string{"PASSED", ""}, InProgress},
			{[]string{"PASSED", "NOT STARTED: a"}, InProgress},
			{[]string{"", "PASSED"}, InProgress},
			{[]string{"PASSED", "FAILING: a"}, Failing},
			{[]string{"FAILING: a", "PASSED"}, Failing},
			{[]string{"FAILING: a", "NOT STARTED: a"}, Failing},
			{[]string{"", "FAILING: a"}, Failing},
			{[]string{"", "NOT STARTED: a"}, NotStarted},
			{[]string{"", ""}, NotStarted},
		} {
			assert.Equal(t, c.want, readCells(t, calls, c.printed), "%s: %q", name, c.printed)
		}
	}
}

func TestAReadersOwnGradeCellIsNoSecondExercise(t *testing.T) {
	calls := []string{"lab.Grade(myCheck)", "lab.Grade(func() error { return grade.Decoder(f) })"}
	for _, own := range []string{"", "FAILING: a", "NOT STARTED: a"} {
		assert.Equal(t, Passed, readCells(t, calls, []string{own, "PASSED"}), own)
	}
}

func TestOnlyACellThatGradesHasAPrintedVerdict(t *testing.T) {
	const helper = "func check() {\n\n\tlab.Grade(f)\n}\n\nfunc answer() {}"
	for source, want := range map[string]Progress{
		`fmt.Println("PASSED")`:                  Failing,
		"// lab.Grade(f)\nfmt.Println(`PASSED`)": Failing,
		"answer()":                               Failing,
		"check()":                                Passed,
		"lab.Grade(f)":                           Passed,
	} {
		sources := []string{helper, "lab.Grade(f)", source}
		assert.Equal(t, want, readCells(t, sources, []string{"", "FAILING: a\n", "PASSED\n"}), source)
	}
}

func TestTheGradersVerdictOutranksAnyPrint(t *testing.T) {
	const notebook = `{"cells": [{"source": "lab.Grade(f)", "outputs": [
		{"data": {"text/html": ""}, "metadata": {"logbook_verdict": "FAILING"}},
		{"data": {"text/html": ""}, "metadata": {"logbook_verdict": %q}},
		{"name": "stdout", "text": %q}
	]}]}`
	path := filepath.Join(t.TempDir(), "n.ipynb")
	for verdict, want := range map[string]Progress{
		"PASSED": Passed, "FAILING": Failing, "NOT STARTED": NotStarted,
	} {
		for _, printed := range []string{"PASSED\n", "FAILING: a\n", "NOT STARTED: a\n"} {
			require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, notebook, verdict, printed), 0o644))
			progress, err := Read(path)
			require.NoError(t, err)
			assert.Equal(t, want, progress, "%s, printing %q", verdict, printed)
		}
	}
}
