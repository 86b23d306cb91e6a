package engine_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/checkout"
	"logbook/internal/testcache"
)

// runOffline runs a command in dir with the module proxy disabled.
func runOffline(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	return runWithEnv(t, []string{"GOPROXY=off"}, dir, name, args...)
}

// runWithEnv runs a command in dir with extra environment variables. It sets Go's -trimpath flag, so that temporary
// copies of the project share one build cache.
func runWithEnv(t *testing.T, env []string, dir, name string, args ...string) string {
	t.Helper()
	testcache.DependOn("go.mod", "go.sum", "docs", "engine", "internal", "tools")
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append(append(os.Environ(), "GOFLAGS=-mod=mod -trimpath", "GOWORK=off"), env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s %s\n%s", name, strings.Join(args, " "), out)
	return string(out)
}

// The manual's programs compile in a separate module that is set up as documented, and can be run twice.
func TestManualPrograms(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it recompiles the engine without the race detector")
	t.Parallel()
	page, err := os.ReadFile("../docs/embed.md")
	require.NoError(t, err)
	here, err := filepath.Abs("..")
	require.NoError(t, err)
	found := regexp.MustCompile("(?s)```go\n(package main\n.*?)```").FindAllSubmatch(page, -1)
	require.Len(t, found, 2)
	edit := regexp.MustCompile(`go mod edit -require (\S+) -replace (\S+)=/path/to/this/folder`).FindSubmatch(page)
	require.NotNil(t, edit)
	sums, err := os.ReadFile("../go.sum")
	require.NoError(t, err)
	for _, program := range found {
		dir := filepath.Join(t.TempDir(), "a program")
		require.NoError(t, os.Mkdir(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), program[1], 0o600))
		runOffline(t, dir, "go", "mod", "init", "example.com/program")
		runOffline(t, dir, "go", "mod", "edit", "-require", string(edit[1]), "-replace", string(edit[2])+"="+here)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o600))
		runOffline(t, dir, "go", "build", "-o", "program", ".")
		first := runOffline(t, dir, "./program")
		assert.Contains(t, first, "durable at")
		assert.Contains(t, first, "DTW is delayed")
		again := runOffline(t, dir, "./program")
		assert.Contains(t, again, "DTW is delayed")
		assert.NotEqual(t, first, again, "the second run sees the first run's data")
	}
}

// A program can depend on the engine through a git repository, as documented.
func TestDependencyFromGitURL(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles the engine again")
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	t.Parallel()
	page, err := os.ReadFile("../docs/embed.md")
	require.NoError(t, err)
	edit := regexp.MustCompile(`go mod edit -require (\S+) -replace (\S+)=example.org/you/logbook@main`).FindSubmatch(page)
	require.NotNil(t, edit)

	repository, dir := filepath.Join(t.TempDir(), "log book"), filepath.Join(t.TempDir(), "a program")
	copyProject(t, repository)
	for _, args := range [][]string{
		{"init", "--quiet", "--initial-branch", "main"}, {"add", "--all"},
		{"-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "--quiet", "-m", "all"},
	} {
		runOffline(t, repository, "git", args...)
	}
	require.NoError(t, os.Mkdir(dir, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(`package main

import (
	"fmt"

	"logbook/engine"
)

func main() {
	e, err := engine.Open("data", engine.Options{})
	fmt.Println("opened", err, e.Close())
}
`), 0o600))
	// Locate the local module cache, which serves as an offline GOPROXY for the dependencies.
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	require.NoError(t, err)
	env := []string{
		"GOPROXY=file://" + filepath.ToSlash(strings.TrimSpace(string(cache))) + "/cache/download", "GOMODCACHE=" + t.TempDir(),
		"GOFLAGS=-mod=mod -modcacherw -trimpath",
		"GOPRIVATE=example.org", "GOSUMDB=off",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + filepath.ToSlash(repository) + ".insteadOf", "GIT_CONFIG_VALUE_0=https://example.org/you/logbook",
	}
	runWithEnv(t, env, dir, "go", "mod", "init", "example.com/program")
	runWithEnv(t, env, dir, "go", "mod", "edit", "-require", string(edit[1]), "-replace", string(edit[2])+"=example.org/you/logbook.git@main")
	sums, err := os.ReadFile("../go.sum")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o600))
	assert.Contains(t, runWithEnv(t, env, dir, "go", "run", "."), "opened <nil> <nil>")
	module, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	require.NoError(t, err)
	assert.Regexp(t, ` => example.org/you/logbook.git v0.0.0-\d{14}-[0-9a-f]{12}`, string(module), "go.mod pins the commit")
}

// copyProject copies the project's source files to dir.
func copyProject(t *testing.T, dir string) {
	t.Helper()
	names, err := checkout.Files("..")
	require.NoError(t, err)

	for _, name := range names {
		info, err := os.Stat(filepath.Join("..", name))
		require.NoError(t, err)
		data, err := os.ReadFile(filepath.Join("..", name))
		require.NoError(t, err)

		require.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, info.Mode()))
	}
}

// Scratch directories and sample data need no checkout.
func TestVendoredLab(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles the engine again")
	t.Parallel()
	project, err := filepath.Abs("..")
	require.NoError(t, err)
	module := strings.TrimSuffix(root, "/engine/")

	dir := t.TempDir()
	runOffline(t, project, "cp", "go.mod", "go.sum", dir)
	runOffline(t, dir, "go", "mod", "edit", "-module", "example.com/program",
		"-require", module+"@v0.0.0", "-replace", module+"="+project)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(`package main

import "logbook/engine/lab"

func main() { println(len(lab.Departures(0, 5)), lab.Fresh("my-log")) }
`), 0o600))
	runWithEnv(t, nil, dir, "go", "mod", "vendor")
	runOffline(t, dir, "go", "build", "-mod=vendor", "-o", "program")

	home := t.TempDir()
	env := []string{"HOME=" + home, "XDG_CACHE_HOME=", "LOGBOOK_LAB=", "GONB_DIR="}
	assert.Contains(t, runWithEnv(t, env, dir, "./program"), "5 "+home)
}

func TestLessonCommandsInPathWithSpace(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles the command again")
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("make is not installed")
	}
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "log book")
	copyProject(t, dir)
	assert.Contains(t, runOffline(t, dir, "make", "start"), " in mine")
	runOffline(t, dir, "make", "exercise", "N=01")
	assert.Contains(t, runOffline(t, dir, "make", "lessons"), "frames")
	runOffline(t, dir, "make", "reset", "N=01")
	for _, wrong := range [][]string{{"exercise"}, {"exercise", "N=99"}, {"reset"}, {"reset", "N=99"}} {
		cmd := exec.Command("make", wrong...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GOFLAGS=-trimpath", "GOPROXY=off", "GOWORK=off")
		assert.Error(t, cmd.Run(), "make %s", strings.Join(wrong, " "))
	}
}

// The project, its recipes and a reader's earlier work all work under a different module path.
func TestRenamingTheModule(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it copies the project")
	for _, program := range []string{"make", "getconf"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "Привет мир", "log book")
	copyProject(t, dir)
	// The project directory is named "log book". If "make clean" failed to quote that path, it would delete the sibling
	// directory "log".
	neighbour := filepath.Join(filepath.Dir(dir), "log")
	require.NoError(t, os.MkdirAll(filepath.Join(dir, ".build", "bin"), 0o700))
	require.NoError(t, os.MkdirAll(neighbour, 0o700))
	assert.Contains(t, runOffline(t, dir, "make"), "make notebook")
	runOffline(t, dir, "make", "clean")
	assert.DirExists(t, neighbour)
	assert.NoDirExists(t, filepath.Join(dir, ".build"))

	// Download the test dependencies now, because the remaining commands run offline.
	fetched, err := exec.Command("go", "list", "-deps", "-test", "./...", "../internal/...", "../tutorials/...").CombinedOutput()
	require.NoError(t, err, "%s", fetched)

	// The reader's work is elsewhere during the rename, as if it arrived with git pull.
	const module = "example.net/Some-one/renamed.log"
	runOffline(t, dir, "make", "start")
	runOffline(t, dir, "mv", "mine", neighbour)
	runOffline(t, dir, "make", "module", "PATH="+module)
	runOffline(t, dir, "mv", filepath.Join(neighbour, "mine"), ".")

	runOffline(t, dir, "make", "exercise", "N=01")
	assert.Contains(t, runOffline(t, dir, "go", "list", "-deps", "./mine/serve"), module+"/mine/broker\n")

	// All imports resolve, the sources are formatted, and the generated notebooks and tests are up to date.
	packages := runOffline(t, dir, "go", "list", "-deps", "-test", "./engine/...", "./internal/...", "./tutorials/...")
	assert.Contains(t, packages, module+"/engine/commitlog\n")
	assert.Empty(t, runOffline(t, dir, "gofmt", "-l", "engine", "internal", "tutorials"))
	runOffline(t, dir, "go", "run", "./tutorials/weave", "-check")

	checkPathIsGone(t, dir, strings.TrimSuffix(root, "/engine/"))
	runOffline(t, dir, "go", "test", "-vet=off", "-run", "Start|Outdated|Copies|Imports|Version",
		"./tutorials/track", "./engine/internal/release")
}

// checkPathIsGone checks that no source, page or recipe in dir still uses a module path.
func checkPathIsGone(t *testing.T, dir, module string) {
	t.Helper()
	old := regexp.QuoteMeta(module)
	use := regexp.MustCompile(`[^\w./-]` + old + `/\(?(engine|internal|tutorials|mine)|-(require|replace)\W+` + old + `[@=]`)
	names, err := checkout.Files(dir)
	require.NoError(t, err)

	for _, name := range names {
		if strings.HasPrefix(name, "testdata/stored/") || strings.HasPrefix(name, "tutorials/track/testdata/") {
			continue // files of earlier releases
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		assert.Empty(t, string(use.Find(data)), name)
	}
}
