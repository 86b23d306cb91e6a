//go:build unix && exhaustive

package session

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCellGetsARebuiltCLibrary(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("cc"); err != nil {
		t.Skip("there is no C compiler")
	}

	home := t.TempDir()
	writeFile(t, home+"/app/app.go", "package app\n// #cgo LDFLAGS: -L${SRCDIR}/c -lversion\n"+
		"// int version(void);\nimport \"C\"\nfunc Version() int { return int(C.version()) }")
	k := newKernel(t, home)
	for version := range 2 {
		writeFile(t, home+"/app/c/v.c", fmt.Sprintf("int version(void) { return %d; }", version))
		build := exec.Command("sh", "-c", "cc -c v.c && ar rcs libversion.a v.o")
		build.Dir = home + "/app/c"
		require.NoError(t, build.Run())

		assert.Equal(t, fmt.Sprint(version), k.run("import \"app\"\nfunc main() { print(app.Version()) }"))
	}
}

func TestStandardLibrarysCCodeIsCached(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	const cell = "var f any = []any{net.LookupHost, user.Lookup}\n" +
		"func main() { print(f != nil) }"
	k.run(cell)
	k.takeLog()
	k.run(cell)
	assert.NotContains(t, k.takeLog(), "link")
}

func TestCellSurvivesTheDeletionOfTheCacheDuringItsBuild(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	writeFile(t, k.config.Go, "#!/bin/sh\nrm -rf '"+k.config.Cache+"'\nexec go \"$@\"\n")
	assert.Equal(t, "1", k.run("func main() { print(1) }"))
}
