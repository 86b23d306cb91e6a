package engine_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

// A teacher and a student follow the page "Your own course", with its own cells and commands.
// Installing and opening JupyterLab are left to the tests of the kernel.
func TestYourOwnCourse(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles the command again")
	t.Parallel()

	data, err := os.ReadFile("../docs/your-own-course.md")
	require.NoError(t, err)
	page := string(data)
	commands, cells := fencedBlocks(t, page, "sh", 6), fencedBlocks(t, page, "go", 4)
	create, grade, handOut := commands[1], commands[3], commands[4]
	workflow := fencedBlocks(t, page, "yaml", 1)[0]
	printed := fencedBlocks(t, page, "text", 2)
	complaint, marks := strings.TrimSpace(printed[0]), printed[1]
	mistake := regexp.MustCompile("wrong answer, `(.+?)` in place of `(.+?)`").FindStringSubmatch(page)
	require.NotNil(t, mistake)

	_, env := publishProject(t)
	shell := func(dir, script string) string { return runWithEnv(t, env, dir, "sh", "-ec", script) }
	mustFail := func(dir, script string) string {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), env...)
		out, err := cmd.CombinedOutput()
		require.Error(t, err, "%s\n%s", script, out)
		return string(out)
	}

	// The teacher's notebook passes.
	home := t.TempDir()
	course, handout := filepath.Join(home, "course"), filepath.Join(home, "handout")
	shell(home, create)
	writeExercise(t, filepath.Join(course, "failover.ipynb"), cells)
	shell(course, grade)

	workflowPath := filepath.Join(".github", "workflows", "grade.yml")
	require.NoError(t, os.MkdirAll(filepath.Join(course, filepath.Dir(workflowPath)), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(course, workflowPath), []byte(workflow), 0o600))

	// The handout fails, and has nothing of the solution.
	shell(course, handOut)
	assert.Contains(t, mustFail(handout, grade), "not started")
	assert.Empty(t, shell(handout, "grep -rlF -e WithoutFault -e '"+mistake[2]+"' . || test $? = 1"))
	shell(handout, commitAll)

	// The student's clone is red until the answer is right.
	student := filepath.Join(home, "student")
	shell(home, "git clone -q handout student")
	data, err = os.ReadFile(filepath.Join(student, workflowPath))
	require.NoError(t, err)
	ci := workflowScript(t, data, "grade")
	assert.Contains(t, mustFail(student, ci), "0 of 1 exercises solved")

	notebook := filepath.Join(student, "failover.ipynb")
	stub := cells[0][strings.Index(cells[0], "func "):]
	solution, _, _ := strings.Cut(cells[2], "%%")
	wrong := strings.Replace(solution, mistake[2], mistake[1], 1)
	replaceInCells(t, notebook, stub, wrong)
	assert.Contains(t, mustFail(student, grade), complaint)

	replaceInCells(t, notebook, wrong, solution)
	shell(student, grade)
	shell(student, commitAll)

	shell(home, "git clone -q student ci")
	assert.Contains(t, shell(filepath.Join(home, "ci"), ci), "example.org/course/failover-test")

	// The teacher marks that student, two who cheat, and one who has done nothing.
	shell(home, "for n in 1 2 3; do git clone -q student submissions/s0$n; done; git clone -q handout submissions/s04")
	submission := func(name string) string { return filepath.Join(home, "submissions", name, "failover.ipynb") }
	replaceInCells(t, submission("s02"), mistake[2]+", value", mistake[2]+`, "paid"`)
	replaceInCells(t, submission("s03"), solution, wrong)
	replaceInCells(t, submission("s03"), "s.Cut(old)", "")
	assert.Contains(t, regexp.MustCompile(" +\n").ReplaceAllString(shell(course, commands[5]), "\n"), marks)
	assert.Contains(t, shell(home, "cat marks.csv"), "s01,passed,1,1,\n")

	// Vendoring the handout leaves nothing to download. Building it would compile everything again.
	shell(handout, `go mod vendor; GOPROXY=off GOMODCACHE="$PWD/../empty" go list -deps -test ./... tool`)
}

// fencedBlocks returns a page's code blocks in one language, of which there must be count.
func fencedBlocks(t *testing.T, page, language string, count int) (blocks []string) {
	t.Helper()
	fence := regexp.MustCompile("(?s)```" + language + "\n(.*?)```")
	for _, match := range fence.FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, match[1])
	}
	require.Len(t, blocks, count, language)
	return blocks
}

// writeExercise saves a notebook whose last cells are the solution and a hidden check.
func writeExercise(t *testing.T, path string, sources []string) {
	t.Helper()
	type object = map[string]any
	var cells []object
	for _, source := range sources {
		cells = append(cells, object{
			"cell_type": "code", "source": source, "metadata": object{},
			"execution_count": nil, "outputs": []any{},
		})
	}
	cells[len(cells)-2]["metadata"] = object{"tags": []string{"solution"}}
	cells[len(cells)-1]["metadata"] = object{"tags": []string{"hidden"}}

	kernel := object{"name": "logbook", "display_name": "Logbook (Go)", "language": "go"}
	data, err := json.Marshal(object{
		"nbformat": 4, "nbformat_minor": 4, "metadata": object{"kernelspec": kernel}, "cells": cells,
	})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

// replaceInCells edits the one cell of a notebook that contains old.
func replaceInCells(t *testing.T, path, old, replacement string) {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	var notebook map[string]any
	require.NoError(t, json.Unmarshal(data, &notebook))

	found := 0
	for _, c := range notebook["cells"].([]any) {
		cell := c.(map[string]any)
		source, _ := cell["source"].(string)
		lines, _ := cell["source"].([]any) // the format allows both
		for _, line := range lines {
			source += line.(string)
		}
		found += strings.Count(source, old)
		cell["source"] = strings.Replace(source, old, replacement, 1)
	}
	require.Equal(t, 1, found, old)

	data, err = json.Marshal(notebook)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, data, 0o600))
}
