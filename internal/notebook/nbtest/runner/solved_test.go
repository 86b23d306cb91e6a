package runner

import (
	"testing"

	"logbook/internal/notebook/nbtest/expect"
)

// A check outside any main function is known by its place, so a later cell can grade it again.
func TestTheLastVerdictOfAnExerciseCounts(t *testing.T) {
	grades := func(number int, verdict string) *cell {
		report := `{"Verdict": "` + verdict + `", "Callers": ["../n.ipynb#cell1:7", "testing.go:1"]}`
		return &cell{number: number, commands: func(k *kernel) {
			k.shell("echo '" + report + "' >> $" + VerdictsEnv)
		}}
	}
	dir := makeFiles(t, "n-test/a")
	t.Chdir(dir) // undoes the change that a run makes

	k := &kernel{testDir: dir + "/n-test", notebook: notebook{
		name: "n.ipynb", digest: "n", solved: true,
		cells: []*cell{grades(2, expect.Failing), grades(3, expect.Passed)},
	}}
	defer k.stop()
	k.checkSolved(t)
}
