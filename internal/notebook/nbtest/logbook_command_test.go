package nbtest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAdviceInACheckout(t *testing.T) {
	enterNewModule(t)
	writeFile(t, "go.mod", "module "+ModulePath()+"\n\ngo "+minimumGo+"\n")
	writeFile(t, "tools/bin/logbook", "")
	writeNotebook(t, "mine/a/n.ipynb", unrun("%%\nprintln(1)"))
	require.NoError(t, os.Symlink("mine/a", "link"))
	notebook, err := filepath.Abs("mine/a/n.ipynb")
	require.NoError(t, err)

	for dir, want := range map[string]string{
		".":         "tools/bin/logbook",
		"mine":      "../tools/bin/logbook",
		"link":      "../../tools/bin/logbook",
		"tools/bin": "./logbook",
	} {
		t.Run(dir, func(t *testing.T) {
			dir, err := filepath.Abs(dir)
			require.NoError(t, err)
			t.Chdir(dir)

			_, err = Check(notebook)
			assert.ErrorContains(t, err, "run: "+want+" notebook test ")
		})
	}

	write(t, notebook)
	test := readFile(t, "mine/a/n-test/"+testFile)
	assert.Contains(t, test, `"../../tools/bin/logbook notebook test n.ipynb"`)
}
