//go:build unix

package session

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/tools/imports"
)

// The test binary also stands for goimports.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != "-srcdir" {
		os.Exit(m.Run())
	}

	source, _ := io.ReadAll(os.Stdin)
	fixed, err := imports.Process(os.Args[2], source, nil)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Stdout.Write(fixed)
}

// A testKernel is a session with a module, as the kernel's scripts prepare it.
type testKernel struct {
	*Session
	t     *testing.T
	count int
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o700))
}

// newKernel starts a kernel. Kernels with the same home share its cache, its lessons and its module
// app. The file go.log in a kernel's directory lists the go commands and the linker's runs.
func newKernel(t *testing.T, home string) *testKernel {
	t.Helper()
	dir := t.TempDir()
	writeFile(t, dir+"/go.mod", "module gonb_test\n\ngo 1.27\n")
	writeFile(t, home+"/app/go.mod", "module app\n\ngo 1.27\n")
	writeFile(t, dir+"/"+workspaceFile, fmt.Sprintf("go 1.27\n\nuse (\n.\n%q\n)\n", home+"/app"))
	writeFile(t, dir+"/go", `#!/bin/sh
echo "$1 GOPROXY=$GOPROXY $(nice)" >> go.log
[ "$1" = build ] || GOPROXY=off exec go "$@"
shift
GOPROXY=off go build -ldflags=-s -x "$@" 2> build.log && { grep -o '/link -o' build.log >> go.log; exit 0; }
GOPROXY=off exec go build "$@"
`)

	self, err := os.Executable()
	require.NoError(t, err)
	return &testKernel{t: t, Session: New(Config{
		Dir: dir, Go: dir + "/go", Goimports: self, Engine: "app",
		Cache: home + "/the cache", Lessons: home,
	})}
}

func (k *testKernel) build(ctx context.Context, text string, flags ...string) (*Result, error) {
	k.count++
	options := Options{Output: k.config.Dir + "/out", Flags: flags}
	options.IsTest = strings.HasPrefix(text, "%test")
	k.Begin(Cell{Text: text}, k.count)
	return k.Build(ctx, options)
}

// run returns what a cell prints.
func (k *testKernel) run(text string, flags ...string) string {
	k.t.Helper()
	r, err := k.build(k.t.Context(), text, flags...)
	require.NoError(k.t, err, text)

	var out bytes.Buffer
	cmd := exec.Command(k.config.Dir + "/out")
	cmd.Stdout, cmd.Stderr = &out, &out
	_ = cmd.Run()

	var shown strings.Builder
	r.Stderr(&shown).Write(out.Bytes())
	return shown.String()
}

// fail returns the message for a cell that does not build.
func (k *testKernel) fail(text string) string {
	k.t.Helper()
	_, err := k.build(k.t.Context(), text)
	require.Error(k.t, err, text)
	return err.Error()
}

// takeLog returns what go.log has gained.
func (k *testKernel) takeLog() string {
	data, _ := os.ReadFile(k.config.Dir + "/go.log")
	os.Remove(k.config.Dir + "/go.log")
	return string(data)
}

func TestOnlyACellThatCompilesIsRemembered(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	k.run("func f() int { return 1 }")
	assert.Equal(t, "in f: f redeclared in this block\n\tline 1: other declaration of f\n"+
		"    func f() int { return 3 }\n         ^",
		k.fail("func f() int { return 2 }\nfunc f() int { return 3 }"))

	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	_, err := k.build(ctx, "func f() int { return 4 }")
	assert.Equal(t, errInterrupted, err)

	assert.Equal(t, "1\n", k.run("%%\nprintln(f())"))
}

func TestStackTraceNamesTheCells(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	k.count = 6
	k.run("\nfunc f() {\n\tpanic(1)\n}")

	trace := k.run("!true\n%%\n\nf()")
	assert.Contains(t, trace, "Cell [7] Line 3 ]]\x1b[0m "+k.config.Dir+"/main.go:")
	assert.Contains(t, trace, "Cell [8] Line 4 ")
	assert.NotContains(t, trace, "the cache")
}

func TestModuleThatWasLeftOutIsNotDownloaded(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	writeFile(t, k.config.Dir+"/"+leftOutFile, "example.com/app\nit is broken")
	writeFile(t, k.config.Dir+"/"+noteFile, "note\n")

	assert.Equal(t, "example.com/app/a is in the notebook's own module, but it is broken",
		k.fail(`import _ "example.com/app/a"`))
	assert.Empty(t, k.takeLog())
	assert.Equal(t, []string{"note\n", ""}, []string{k.TakeNote(), k.TakeNote()})
}
