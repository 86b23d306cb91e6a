package grading

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/ipynb"
)

// writeNotebook saves code cells. A cell that starts with "[TAG]" gets that tag, or that type.
func writeNotebook(t *testing.T, path string, sources ...string) string {
	t.Helper()
	n := &ipynb.Notebook{Major: 4}
	for _, source := range sources {
		c := ipynb.Cell{Type: "code", Source: ipynb.Text(source)}
		if tag, rest, ok := strings.Cut(source, "]"); ok && tag[0] == '[' {
			c.Source = ipynb.Text(rest)
			c.Metadata = map[string]any{"tags": []any{tag[1:]}}
			if tag == "[markdown" || tag == "[raw" {
				c.Type = tag[1:]
			}
		}
		n.Cells = append(n.Cells, c)
	}

	data, err := n.Encode()
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

func load(t *testing.T, sources ...string) (*Assignment, error) {
	return Load(writeNotebook(t, filepath.Join(t.TempDir(), "n.ipynb"), sources...))
}

func stubOf(head string) string { return "func " + head + " { panic(lab.YourTurn(`write it`)) }" }

func checkOf(code string) string { return "%%\nlab.Grade(func() error { " + code + "; return nil })" }

// Each exercise is listed with an h for each of its hidden checks.
func TestExercises(t *testing.T) {
	a, b := stubOf("a()"), stubOf("b()")
	methods := "type Log struct{}\n" + stubOf("(l *Log) Add()") + "\n" + stubOf("(l *Log) Read()")

	for want, sources := range map[string][]string{
		"a b":              {a, checkOf("a()"), b, checkOf("a(); b()")},
		"a+b":              {a, b, checkOf("a(); b()")},
		"a a#2":            {a, checkOf("a()"), checkOf("a()"), checkOf("a(); a()")},
		"a,h b":            {a, checkOf("a()"), b, checkOf("b()"), "[hidden]" + checkOf("a(); a()")},
		"b,h a":            {a, b, "[hidden]" + checkOf("b()"), checkOf("a()")},
		"Log.Add Log.Read": {methods, checkOf("new(Log).Add()"), checkOf("new(Log).Read()")},
		"Log.Add+Log.Read": {methods, checkOf("use(new(Log))")},
		"a":                {a, "func try() { lab.Grade(func() error { a(); return nil }) }", "%%\na()\ntry()"},
		"size": {
			"var size = 0\nfunc check() error {\nif size == 0 {\npanic(lab.YourTurn(``))\n}\nreturn nil }",
			"%%\nlab.Grade(check)", "[solution]var size = 3\n%%\nlab.Grade(check)",
		},
	} {
		assignment, err := load(t, sources...)
		require.NoError(t, err, want)

		var got []string
		for _, e := range assignment.group(assignment.checks) {
			name := e.name
			for _, k := range e.checks {
				if k.isHidden {
					name += ",h"
				}
			}
			got = append(got, name)
		}
		assert.Equal(t, want, strings.Join(got, " "))
	}
}

func TestLoadRefuses(t *testing.T) {
	const answer, check = "func a() { work() }", "func check() error { a(); return nil }\n%%\nlab.Grade(check)"
	for _, c := range []struct {
		want    string
		sources []string
	}{
		{"uses no stub", []string{answer, check}},
		{"uses no stub", []string{answer, check, "[solution]" + answer}},
		{"uses no stub", []string{answer, "func try() { lab.Grade(func() error { a(); return nil }) }\n%%\ntry()"}},
		{"only in a cell tagged", []string{stubOf("a()"), "[solution]" + check}},
		{"changes the check", []string{stubOf("a()"), check, "[solution]func check() error { return nil }"}},
	} {
		_, err := load(t, c.sources...)
		assert.ErrorContains(t, err, c.want, c.sources)
	}
}
