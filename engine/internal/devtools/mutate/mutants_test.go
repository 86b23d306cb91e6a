package main

import (
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/testcache"
)

// Each injected bug (mutant) is a search-and-replace on a source file. Its search text must still match after a
// refactoring.
func TestEveryMutantStillFitsTheCode(t *testing.T) {
	t.Chdir("../../../..")
	names := map[string]bool{}
	for _, m := range mutants {
		assert.False(t, names[m.name], m.name)
		names[m.name] = true
		_, src, err := m.mutatedSource()
		require.NoError(t, err, m.name)
		_, err = parser.ParseFile(token.NewFileSet(), m.file, src, 0)
		require.NoError(t, err, m.name)
	}
	assert.GreaterOrEqual(t, len(mutants), 12)
}

// The code must still compile with each injected bug (mutant) applied. For example, the injected code might use a
// variable that has since been renamed.
func TestEveryMutantTypeChecks(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it type-checks a package for each mutant")
	testcache.DependOn("go.mod", "go.sum", "engine", "internal")
	if runtime.GOOS != "linux" {
		t.Skip("some mutants change Linux-only files")
	}
	t.Chdir("../../../..")
	out, err := exec.Command("go", "list", "-deps", "-export", "-f", "{{.ImportPath}} {{.Export}}", "./engine/...").Output()
	require.NoError(t, err)
	exportData := map[string]string{}
	for line := range strings.SplitSeq(string(out), "\n") {
		path, file, _ := strings.Cut(line, " ")
		exportData[path] = file
	}
	fset := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exportData[path]) })}
	for _, m := range mutants {
		mutatedPath, mutated, err := m.mutatedSource()
		require.NoError(t, err, m.name)
		pkg, err := build.ImportDir(filepath.Dir(mutatedPath), 0)
		require.NoError(t, err)
		var files []*ast.File
		for _, name := range pkg.GoFiles {
			var src any
			if name == filepath.Base(mutatedPath) {
				src = mutated
			}
			f, err := parser.ParseFile(fset, filepath.Join(pkg.Dir, name), src, parser.SkipObjectResolution)
			require.NoError(t, err, m.name)
			files = append(files, f)
		}
		_, err = config.Check(pkg.Name, fset, files, nil)
		assert.NoError(t, err, m.name)
	}
}
