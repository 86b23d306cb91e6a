//go:build unix && exhaustive

package session

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
)

func TestNextCellsOfALessonAreBuiltButNotRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		home := t.TempDir()
		texts := []string{
			"func f() int { return 1 }\nfunc main() {}",
			fmt.Sprintf("!touch %s/ran\nfunc main() { os.Mkdir(`%[1]s/ran`, 0o700); print(f()) }", home),
			"import _ \"example.com/absent\"",
			"func main() {}",
		}
		writeLesson(t, home+"/01.ipynb", "digest", texts...)

		k := newKernel(t, home)
		k.Open("/mine/01.ipynb")
		read()
		const offline = "build GOPROXY=off 19\n"
		assert.Equal(t, strings.Repeat(offline+"/link -o\n", 2)+offline, k.takeLog())

		// The reader edits the first cell, which changes the program of the second.
		k.Pause()
		const edited = "func f() int { return 2 }\nfunc main() {}"
		k.run(edited)
		k.Resume("cell-0", edited)
		read()
		assert.NoDirExists(t, home+"/ran")
		assert.NoFileExists(t, home+"/ran")

		k.Pause()
		k.takeLog()
		assert.Equal(t, "2", k.run(texts[1]))
		assert.NotContains(t, k.takeLog(), "link")
	})
}
