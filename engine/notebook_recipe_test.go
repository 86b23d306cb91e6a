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
	"go.yaml.in/yaml/v3"

	"logbook/engine/internal/testkit/testmode"
)

// The manual's recipe for notebooks gives a repository whose workflow passes in another clone.
func TestNotebookRecipe(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles the command again")
	t.Parallel()

	page, err := os.ReadFile("../docs/notebook-tests.md")
	require.NoError(t, err)
	const recipe = "(?s)## In your own module\n.*?```sh\n(.*?)```.*```yaml\n(.*?)```"
	blocks := regexp.MustCompile(recipe).FindSubmatch(page)
	require.NotNil(t, blocks)

	repository, env := publishProject(t)
	shell := func(dir, script string) string { return runWithEnv(t, env, dir, "sh", "-ec", script) }

	first := t.TempDir()
	require.NoError(t, os.CopyFS(first, os.DirFS("../internal/notebook/nbtest/testdata/experiments")))
	shell(first, strings.Replace(string(blocks[1]), "@main", ".git@main", 1))
	shell(first, commitAll)

	second := t.TempDir()
	runWithEnv(t, env, second, "git", "clone", "-q", first, ".")
	require.NoError(t, os.RemoveAll(first))
	require.NoError(t, os.RemoveAll(repository))
	shell(second, workflowScript(t, blocks[2], "test"))

	report := shell(second, "go test -v -count=2 -cover ./...")
	assert.Equal(t, 3, strings.Count(report, "\nok "), report)
	assert.NotContains(t, report, "\n--- SKIP")
	assert.Empty(t, shell(second, "git status --porcelain"))
	assert.NoDirExists(t, filepath.Join(second, "data"))
}

const commitAll = "git init -q -b main; git add -A; " +
	"git -c user.name=a -c user.email=a@example.org commit -qm all"

// publishProject commits the project to a new repository. In the environment that it returns, Go
// finds that repository at example.org/you/logbook.git.
func publishProject(t *testing.T) (repository string, env []string) {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}

	// The proxy is asked only for what the module cache lacks: go mod tidy also loads the tests
	// of dependencies.
	out, err := exec.Command("go", "env", "GOMODCACHE", "GOPROXY").Output()
	require.NoError(t, err)
	cache, proxy, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	if proxy == "off" {
		t.Skip("go mod tidy needs a module proxy")
	}
	repository = t.TempDir()
	env = []string{
		"GOPROXY=file://" + cache + "/cache/download," + proxy,
		"GOMODCACHE=" + t.TempDir(),
		"GOFLAGS=-modcacherw -trimpath",
		"GOPRIVATE=example.org/you",
		"GOSUMDB=off",
		"GOWORK=off",
		"GIT_ALLOW_PROTOCOL=file:https",
		"GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://" + repository + ".insteadOf",
		"GIT_CONFIG_VALUE_0=https://example.org/you/logbook",
	}

	copyProject(t, repository)
	runWithEnv(t, env, repository, "sh", "-ec", commitAll)
	return repository, env
}

// workflowScript returns the commands of a job in a GitHub workflow.
func workflowScript(t *testing.T, file []byte, job string) (script string) {
	t.Helper()
	var workflow struct {
		Jobs map[string]struct{ Steps []struct{ Run string } }
	}
	require.NoError(t, yaml.Unmarshal(file, &workflow))
	require.NotEmpty(t, workflow.Jobs[job].Steps)

	for _, step := range workflow.Jobs[job].Steps {
		script += step.Run + "\n"
	}
	return script
}
