package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/testcache"
)

// "logbook lessons" builds and runs the tutorial tool from a source checkout, even if the logbook binary is installed
// elsewhere.
func TestLessonsCommand(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it compiles the graders")
	// Use a temporary copy of the tutorials, so that exercises solved in the developer's checkout do not affect the
	// result.
	project := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(project, "tutorials"), os.DirFS("../../../tutorials")))
	require.NoError(t, os.CopyFS(filepath.Join(project, "internal"), os.DirFS("../../../internal")))
	module, err := os.ReadFile("../../../go.mod")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(project, "go.mod"), module, 0o600))
	out, errOut, code := run(t, "", "lessons", "--json", "--project", filepath.Join(project, "tutorials", "weave"))
	require.Zero(t, code, errOut)
	var lessons []struct{ Lesson, Title string }
	require.NoError(t, json.Unmarshal([]byte(out), &lessons), out)
	assert.Greater(t, len(lessons), 20)

	_, errOut, code = run(t, "", "lessons", "--project", t.TempDir())
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, "not in a checkout")

	_, errOut, code = run(t, "", "lessons", "judge", "99", "--project", ".")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, errOut, "has no build step")
}

// The Python command logbook-lessons accepts its directory argument and flags in any order. It reports unused
// arguments as errors.
func TestLessonsLauncherArguments(t *testing.T) {
	testcache.DependOn("tools/logbook_lessons")
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	for typed, want := range map[string]string{
		"--copy": "logbook-lessons True []", "--copy kafka": "kafka True []", "kafka --COPY": "kafka True []", "": "logbook-lessons False []",
		"kafka --port 9999": "kafka False ['--port', '9999']", "--port 9999": "logbook-lessons False ['--port', '9999']",
		"--copy a b": "unexpected arguments: b;", "--copy a --port 1": "unexpected arguments: --port 1;", "~nosuchuser/x": "~nosuchuser/x",
	} {
		out, _ := exec.Command(python, append([]string{"-B", "-c", `import sys; sys.path.insert(0, "../../../tools")
from logbook_lessons.__main__ import arguments
folder, only, flags = arguments(sys.argv[1:])
print(folder.name, only, flags)`}, strings.Fields(typed)...)...).CombinedOutput()
		assert.Contains(t, string(out), want, typed)
	}
}

// An update by logbook-lessons removes a renamed lesson's old directory, but keeps the reader's copies and edited files.
func TestLessonsLauncherUpdatesRenamedLessons(t *testing.T) {
	testcache.DependOn("tools/logbook_lessons")
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	out, err := exec.Command(python, "-B", "-c", `import pathlib, sys; sys.path.insert(0, "../../../tools")
from logbook_lessons.__main__ import copy
top = pathlib.Path(sys.argv[1])
def write(text, *names):
    for name in names:
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)
write("lesson", "v1/old/README.md", "v1/old.ipynb", "v2/new/README.md")
copy(top / "v1", top / "folder")
write("answer", "folder/mine/old.ipynb", "folder/old.ipynb")
print(copy(top / "v2", top / "folder"), *sorted(p.name for p in (top / "folder").glob("[a-z]*")), (top / "folder/mine/old.ipynb").read_text())`,
		t.TempDir()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Equal(t, "['old.ipynb'] mine new old.ipynb answer\n", string(out))
}

// A limit on the size of files stands for the full disk, in a first copy and in an update.
func TestLessonsLauncherResumesAfterAFullDisk(t *testing.T) {
	testcache.DependOn("tools/logbook_lessons")
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}

	const script = `import pathlib, resource, sys; sys.path.insert(0, "../../../tools")
from logbook_lessons.__main__ import copy
project, folder = map(pathlib.Path, sys.argv[1:])
limits = resource.getrlimit(resource.RLIMIT_FSIZE)
for version in "12":
    (project / "a").write_text(version)
    (project / "b").write_text(version * 5000)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000, limits[1]))
    try:
        copy(project, folder)
    except OSError:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
        print(copy(project, folder), (folder / "b").read_text().count(version))`
	out, err := exec.Command(python, "-B", "-c", script, t.TempDir(), t.TempDir()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Equal(t, "[] 5000\n[] 5000\n", string(out))
}
