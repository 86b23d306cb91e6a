package grading

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestUnseenWork(t *testing.T) {
	const (
		answer = "func a() int {\n\tvar n = 1\n\treturn n\n}"
		task   = "[markdown]Write this:\n\nfunc a() int { ... }"
		unrun  = " has an answer to a that does not run as code"
	)
	stub := stubOf("a() int")
	assignment, err := load(t, task, stub, "%env A 1", checkOf("a()"), "[solution]"+answer)
	require.NoError(t, err)

	for _, c := range []struct {
		want        string
		cells, copy []string
	}{
		{"", []string{task, stub}, []string{task, stub}},
		{"", []string{answer, "%env A 1"}, []string{answer}},
		{"", []string{"[markdown]I must write\n\n    func a() int\n\nlater", "[markdown]" + stub}, nil},
		{"", []string{answer, "// func a() int { return 2 }"}, nil},

		{"hw-Copy1.ipynb has an answer to a too, which was not graded", []string{stub}, []string{answer}},
		{"hw-Copy1.ipynb has an answer to a too, which was not graded", []string{answer}, []string{answer, "func b() {}"}},
		{"cell 2 (markdown)" + unrun, []string{task, "[markdown]" + answer}, nil},
		{"cell 1 (markdown)" + unrun, []string{"[markdown]Mine:\n```go\n" + answer + "\n```\nDone.", "func a() {}"}, nil},
		{"cell 1 (raw)" + unrun, []string{"[raw]" + answer}, nil},
		{"cell 1 (code)" + unrun, []string{"[skip-execution]" + answer}, nil},
		{"cell 1 (code)" + unrun, []string{"%%writefile a.go\n" + answer}, nil},
		{"cell 1 (code)" + unrun, []string{stub + "\n// func a() int { return 2 }"}, nil},
		{"cell 2 (code)" + unrun, []string{stub, "%%\n" + answer}, nil},
		{"cell 2 (code)" + unrun, []string{stub, "%%\na := func() int { return 1 }\nprintln(a())"}, nil},

		{"cell 3 has A, which may be meant as a", []string{task, stub, "func A() int { return 1 }"}, nil},
		{"", []string{stub, "func b() int { return 1 }"}, nil},
		{"", []string{answer, "func A() int { return 1 }"}, nil},
	} {
		dir := t.TempDir()
		s, err := assignment.readSubmission(writeNotebook(t, dir+"/hw.ipynb", c.cells...))
		require.NoError(t, err)
		writeNotebook(t, dir+"/hw-Copy1.ipynb", c.copy...)

		e := entry{folder: dir, others: []string{"hw-Copy1.ipynb"}}
		notes := s.unseenWork(e, assignment.group(assignment.checks)[0])
		assert.Equal(t, c.want, strings.Join(notes, "; "), c.cells)
	}
}

func TestMisspelledAnswer(t *testing.T) {
	stub := "type Log struct{}\nfunc (Log) Reads() {}\n" + stubOf("(Log) Read()") + "\n" + stubOf("halve()")
	a, err := load(t, stub, checkOf("halve(); Log{}.Read()"))
	require.NoError(t, err)

	for code, want := range map[string]string{
		"func hlave() {}":      "cell 2 has hlave, which may be meant as halve",
		"var Half = func() {}": "cell 2 has Half, which may be meant as halve",
		"func (Log) read() {}": "cell 2 has Log.read, which may be meant as Log.Read",
		"func helper() {}":     "",
	} {
		s, err := a.readSubmission(writeNotebook(t, t.TempDir()+"/hw.ipynb", stub, code))
		require.NoError(t, err)
		assert.Equal(t, want, strings.Join(s.unseenWork(entry{}, a.group(a.checks)[0]), "; "), code)
	}
}
