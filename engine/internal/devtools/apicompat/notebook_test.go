package apicompat_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/notebook/nbtest"
	"logbook/internal/testcache"
)

// A reader's notebook is stored data. This one was saved with release 1.4, when the text of its
// picture of replicas had no epochs. Only that cell must be run again.
func TestOldNotebookBecomesTest(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "builds and runs every cell of a notebook")

	testcache.DependOn("go.mod", "go.sum", "engine", "internal")
	root, err := filepath.Abs("../../../..")
	require.NoError(t, err)
	module := nbtest.ModulePath()

	files := map[string]string{
		"experiment.ipynb": readFile(t, "testdata/experiment-1.4.ipynb"),
		"go.sum":           readFile(t, filepath.Join(root, "go.sum")),
		"go.mod": strings.Replace(readFile(t, filepath.Join(root, "go.mod")), module, "app", 1) +
			fmt.Sprintf("require %[1]s v0.0.0\nreplace %[1]s => %q\n", module, root),
	}
	t.Chdir(t.TempDir())
	t.Setenv("GOWORK", "off")
	for name, text := range files {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}

	_, err = nbtest.Write(t.Context(), "experiment.ipynb")
	require.NoError(t, err)

	test := exec.Command("go", "test", "-v", "-vet=off", "./experiment-test")
	out, _ := test.CombinedOutput() // the verdicts are checked below
	verdicts := regexp.MustCompile(`(?m)^--- \w+: \w+`).FindAllString(string(out), -1)
	require.Equal(t, []string{
		"--- PASS: TestCell1_FrameBytes", "--- PASS: TestCell2_TearALog", "--- PASS: TestCell3_RouteKeys",
		"--- PASS: TestCell4_RebalanceAGroup", "--- FAIL: TestCell5_FailOver",
		"--- PASS: TestAcknowledgedRecordSurvivesItsLeader", "--- SKIP: TestCell7_KeepItAsAGoTest",
	}, verdicts, "%s", out)
	require.Contains(t, string(out), "run the notebook again")
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(data)
}
