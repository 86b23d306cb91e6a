package apicompat_test

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/devtools/apicompat"
)

// This checks that names exist. Their signatures are checked by the tests that run the lessons and
// the manual's programs.
func TestDocumentedGoNames(t *testing.T) {
	fset := token.NewFileSet()
	programs := map[string][]*ast.File{} // by directory
	patterns := []string{"./engine/...", "./tutorials/..."}
	for _, path := range programFiles(t) {
		file := parseFile(t, fset, path)
		programs[filepath.Dir(path)] = append(programs[filepath.Dir(path)], file)
		patterns = append(patterns, importPaths(file)...)
	}
	api := loadGoAPI(t, slices.Compact(slices.Sorted(slices.Values(patterns)))...)

	names := nameSet{}
	for dir, files := range programs {
		assert.NoError(t, names.addUses(fset, files, api), dir)
	}
	for _, path := range find(t, "tutorials/[0-9]*/README.md") {
		// A lesson's prose also tours engine packages that its cells do not use.
		imported := goAPI{}
		for _, file := range programs[filepath.Dir(path)] {
			for _, name := range importPaths(file) {
				imported[name] = api[name]
			}
		}
		names.addQualified(imported, codeSpans(readFile(t, path)))
	}
	for _, path := range manual(t) {
		text := readFile(t, path)
		names.addFragments(api, slices.Concat(codeBlocks(text, "go"), codeSpans(text)))
	}
	names.addFragments(api, codeCells(t, filepath.Join(root, "notebooks/experiment.ipynb")))
	names.addFragments(api, playgroundExports(t))
	for _, name := range falseMatches {
		delete(names, name)
	}

	apicompat.CheckFunc(t, "documented.txt", api.has, slices.Collect(maps.Keys(names)))
}

// falseMatches are names that only share their spelling with one that a page shows.
var falseMatches = []string{
	"engine/replica.Advance", "engine/replica.Send",
}

// programFiles returns the lessons' cells and the build track. Its solutions stand for the readers'
// answers, which use more names than the starters do.
func programFiles(t *testing.T) []string {
	isTest := func(path string) bool { return strings.HasSuffix(path, "_test.go") }
	solutions := slices.DeleteFunc(find(t, "tutorials/track/solutions/*/*.go"), isTest)
	return append(solutions, find(t, "tutorials/*/lesson_test.go", "tutorials/track/starter/*/*.go")...)
}

// manual returns the README and the pages for users. Those for contributors show code that may
// change, and upgrade.md names what has changed.
func manual(t *testing.T) []string {
	others := []string{"architecture.md", "contributing.md", "reading-the-code.md", "upgrade.md"}
	return slices.DeleteFunc(find(t, "README.md", "docs/[^.]*.md"), func(path string) bool {
		return slices.Contains(others, filepath.Base(path))
	})
}

// find returns the files of the checkout that match the patterns, each of which must match.
func find(t *testing.T, patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		matches, err := fs.Glob(os.DirFS(root), pattern)
		require.NoError(t, err)
		require.NotEmpty(t, matches, pattern)
		for _, match := range matches {
			paths = append(paths, filepath.Join(root, match))
		}
	}
	return paths
}

func parseFile(t *testing.T, fset *token.FileSet, path string) *ast.File {
	file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	return file
}

func importPaths(file *ast.File) (paths []string) {
	for _, spec := range file.Imports {
		paths = append(paths, strings.Trim(spec.Path.Value, `"`))
	}
	return paths
}

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```([^\n]*)\n(.*?)^ *```")
	codeSpan  = regexp.MustCompile("`([^`\n]+)`")
)

func codeBlocks(markdown, language string) (blocks []string) {
	for _, match := range codeBlock.FindAllStringSubmatch(markdown, -1) {
		if match[1] == language {
			blocks = append(blocks, match[2])
		}
	}
	return blocks
}

func codeSpans(markdown string) (spans []string) {
	for _, match := range codeSpan.FindAllStringSubmatch(codeBlock.ReplaceAllString(markdown, ""), -1) {
		spans = append(spans, match[1])
	}
	return spans
}

func codeCells(t *testing.T, path string) (cells []string) {
	var notebook struct {
		Cells []struct {
			Type   string `json:"cell_type"`
			Source []string
		}
	}
	require.NoError(t, json.Unmarshal([]byte(readFile(t, path)), &notebook))

	for _, cell := range notebook.Cells {
		if cell.Type == "code" {
			cells = append(cells, strings.Join(cell.Source, ""))
		}
	}
	return cells
}

// exportedCode matches the strings from which the playground builds a reader's test: a statement
// with a selector, a field of a literal, or a lone name.
var exportedCode = regexp.MustCompile(`\w\.[A-Z]|^[A-Z]\w+(: (true)?)?$`)

// playgroundExports returns the pieces of Go that the playground writes as text.
func playgroundExports(t *testing.T) (fragments []string) {
	for _, path := range find(t, "engine/internal/teaching/playground/*.go") {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		for node := range ast.Preorder(parseFile(t, token.NewFileSet(), path)) {
			literal, ok := node.(*ast.BasicLit)
			if !ok || literal.Kind != token.STRING {
				continue
			}
			text, err := strconv.Unquote(literal.Value)
			require.NoError(t, err)
			if exportedCode.MatchString(text) {
				fragments = append(fragments, text)
			}
		}
	}
	return fragments
}

func TestGoNamesAreFound(t *testing.T) {
	api := loadGoAPI(t, "./engine", "./engine/record", "./engine/lab/stage")
	check := func(t *testing.T, got nameSet, want string) {
		t.Helper()
		assert.ElementsMatch(t, strings.Fields(want), slices.Collect(maps.Keys(got)))
		for name := range got {
			assert.True(t, api.has(name), name)
		}
	}

	t.Run("program", func(t *testing.T) {
		source := `package p; import "` + module + `engine/record"
			type mine struct { record.Record; Own int }
			var _, _, _ = []record.Record{{Key: nil}}, mine{Own: 1}.Value, mine{}.Own`
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "", source, 0)
		require.NoError(t, err)

		names := nameSet{}
		require.NoError(t, names.addUses(fset, []*ast.File{file}, api))
		check(t, names, `engine/record engine/record.Record engine/record.Record.Key
			engine/record.Record.Value`)
	})

	t.Run("page", func(t *testing.T) {
		const text = "Call `s.Heal()` after `stage.Open(o)` with `Brokers`, not `\"Cut\"`, Wipe or " +
			"`kgo.NewClient`.\n```go quote\nstage.AcksAll\n```\n```go\ns.Advance(0) // s.Slow\n```\n"

		names := nameSet{}
		names.addFragments(api, slices.Concat(codeSpans(text), codeBlocks(text, "go")))
		for name, want := range map[string]bool{
			"Open": true, "Stage.Heal": true, "Options.Brokers": true, "Stage.Advance": true,
			"Stage.Cut": false, "Stage.Wipe": false, "AcksAll": false, "Stage.Slow": false,
		} {
			assert.Equal(t, want, names["engine/lab/stage."+name], name)
		}
	})

	t.Run("missing", func(t *testing.T) {
		for _, name := range []string{"engine/gone", "engine.Gone", "engine.Engine.Gone"} {
			assert.False(t, api.has(name), name)
		}
	})
}
