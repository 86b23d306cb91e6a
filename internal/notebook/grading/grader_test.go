package grading

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each answer notes its runs in a file. The slow one reaches a limit of package lab in its first.
func TestAnAnswerThatTimesOutRunsAgainAlone(t *testing.T) {
	dir := newCourse(t)
	runs := filepath.Join(t.TempDir(), "runs")
	answer := func(name string) string {
		return fmt.Sprintf(`func a() {
	before, _ := os.ReadFile(%[1]q)
	lab.Must(os.OpenFile(%[1]q, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)).WriteString("%[2]s ")
	if %[2]q == "slow" && !strings.Contains(string(before), "slow") {
		panic(lab.Guard(time.Millisecond, func() { select {} }))
	}
}`, runs, name)
	}
	stub := fmt.Sprintf("import %q\n", labPackage) + stubOf("a()")
	writeNotebook(t, dir+"/hw.ipynb", stub, checkOf("a()"), "[solution]func a() {}")
	writeNotebook(t, dir+"/class/1.ipynb", answer("slow"), checkOf("a()"))
	writeNotebook(t, dir+"/class/2.ipynb", answer("quick"), checkOf("a()"))

	var done []int
	report, err := Grade(t.Context(), dir+"/hw.ipynb", []string{dir + "/class"}, func(n, _ int) { done = append(done, n) })
	require.NoError(t, err)
	assert.Equal(t, "passed", summary(report.Students[0]))
	assert.Equal(t, "passed", summary(report.Students[1]))
	assert.Equal(t, []int{0, 1, 2}, done)

	data, err := os.ReadFile(runs)
	require.NoError(t, err)
	assert.Contains(t, []string{"slow quick slow", "quick slow slow"}, strings.TrimSpace(string(data)))
}
