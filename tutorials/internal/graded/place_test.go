package graded

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPlace(t *testing.T) {
	dir := t.TempDir() + "/a b"
	source := &fstest.MapFile{Data: []byte("func f() {\n\treturn a[9]\n}\n")}
	require.NoError(t, os.CopyFS(dir, fstest.MapFS{"main.go": source, "mine/exercises/04/exercise.go": source}))

	const (
		above  = "panic({0x1, 0x2})\n\t/go/src/runtime/panic.go:1 +0x2\nslices.Max[...](...)\n\t/go/src/slices/sort.go:9\n"
		below  = "main.main.func1()\n\t/tmp/main.go:9 +0x1c\nlogbook/mine/exercises/04.other()\n\t/exercise_test.go:3\n"
		quoted = ":\n  return a[9]"
	)
	for frame, want := range map[string]string{
		"":                                   "",
		"main.f.func1(...)\n\t$/main.go:2\n": "\n  in f" + quoted,
		"main.f(0x1)\n\tgone/main.go:2\n":    "\n  in f",
		"logbook/mine/exercises/04.f({0x1})\n\t$/mine/exercises/04/exercise.go:2 +0x1c fp=0x2\n": "\n" +
			"  in f, at mine/exercises/04/exercise.go:2" + quoted,
	} {
		assert.Equal(t, want, Place(above+strings.ReplaceAll(frame, "$", dir)+below), frame)
	}
}
