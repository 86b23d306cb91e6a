package lab_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/notebook/nbtest"
	"logbook/internal/testcache"
)

// The write-ups and the manual's experiments pass as Go tests in a module of their own.
func TestExperimentsAsGoTests(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it builds five notebooks, and runs 600 failovers and 30 deploys")
	testcache.DependOn("go.mod", "go.sum", "engine", "internal")

	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	read := func(name string) string {
		data, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		return string(data)
	}

	blocks := func(name string) (cells []string) {
		for _, block := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(read(name), -1) {
			cells = append(cells, block[1])
		}
		return cells
	}
	page, instances := blocks("docs/experiments.md"), blocks("docs/testing-your-program.md")[1]
	require.Len(t, page, 6)
	require.Contains(t, instances, "kafkatest.Experiment")

	dir := t.TempDir()
	computed := filepath.Join(t.TempDir(), "computed")
	t.Setenv("COMPUTED", computed)
	module := strings.Replace(read("go.mod"), "module logbook", "module example.org/app", 1)
	files := map[string]string{
		"go.mod":              fmt.Sprintf("%srequire logbook v0.0.0\nreplace logbook => %q\n", module, root),
		"go.sum":              read("go.sum"),
		"failover-cost.ipynb": read("notebooks/failover-cost.ipynb"),
		"deploy-cost.ipynb":   read("notebooks/deploy-cost.ipynb"),
		"instances.ipynb":     newNotebook(t, instances),
		"page.ipynb":          newNotebook(t, page...),
		"values.ipynb": newNotebook(t, `import "logbook/engine/lab"
type Row struct{ Lost int }
type Box[T any] struct{ Value T }
%%
f := lab.Must(os.OpenFile(os.Getenv("COMPUTED"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
f.WriteString("once")
lab.Save("box", Box[Row]{Row{21}})`,
			// Its %T has this cell built as a program of its own, in which Row has another path.
			"%%\nif box := lab.Load[Box[Row]](`box`); box.Value.Lost != 21 { log.Fatalf(`%T`, box) }",
			"%test\nfunc TestBox(t *testing.T) { if lab.Load[Box[Row]](`box`).Value.Lost != 21 { t.Fail() } }",
			"%%\ndefer func() { if recover() == nil { os.Exit(1) } }()\nlab.Load[[]Row](`rows`)"),
	}
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	for _, name := range []string{"failover-cost", "deploy-cost", "instances", "page", "values"} {
		_, err := nbtest.WriteKind(t.Context(), filepath.Join(dir, name+".ipynb"), nbtest.Outputs)
		require.NoError(t, err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "test", "./...")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)

	runs, err := os.ReadFile(computed)
	require.NoError(t, err)
	assert.Equal(t, "once", string(runs))
}

// newNotebook returns a notebook that has not been run.
func newNotebook(t *testing.T, sources ...string) string {
	var cells []map[string]any
	for _, source := range sources {
		cells = append(cells, map[string]any{"cell_type": "code", "source": source, "outputs": []any{}})
	}

	data, err := json.Marshal(map[string]any{"nbformat": 4, "cells": cells})
	require.NoError(t, err)
	return string(data)
}

func TestReadmeShowsTheWriteUpsChart(t *testing.T) {
	data, err := os.ReadFile("../../notebooks/failover-cost.ipynb")
	require.NoError(t, err)
	picture, err := os.ReadFile("../../docs/images/failover-cost.svg")
	require.NoError(t, err)

	assert.True(t, strings.Contains(string(data), strconv.Quote(string(picture))),
		"export the notebook as Markdown, and copy its bar chart to docs/images/failover-cost.svg")
}
