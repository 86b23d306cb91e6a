package runner

import (
	"testing"
)

// A check outside any main function is known by its place, so a later cell can grade it again.
func TestTheLastVerdictOfAnExerciseCounts(t *testing.T) {
	grades := func(number int, verdict string) *notebookCell {
		report := `{"Verdict": "` + verdict + `", "Callers": ["../n.ipynb#cell1:7", "testing.go:1"]}`
		return &notebookCell{number: number, commands: func(k *notebookKernel) {
			k.shell("echo '" + report + "' >> $" + NotebookVerdictsEnv)
		}}
	}
	dir := makeModule(t, "n-test/a")
	t.Chdir(dir) // undoes the change that a run makes

	k := &notebookKernel{testDir: dir + "/n-test", notebookTest: notebookTest{
		name: "n.ipynb", digest: "n", solved: true,
		cells: []*notebookCell{grades(2, NotebookFailing), grades(3, NotebookPassed)},
	}}
	defer k.stop()
	k.checkSolved(t)
}
