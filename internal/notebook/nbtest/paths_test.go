package nbtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPaths(t *testing.T) {
	for source, want := range map[string]string{
		`%%; os.Open("../in"); app.Log("out"); app.Load("data")`:             "../in data out",
		`const dir = ".."; %%; os.Create(filepath.Join(dir, "out"))`:         "../out out",
		`func count(name string) { os.Open("../" + name) }; %%; count("in")`: "../in in",
		`%%; os.Create(fmt.Sprintf("part-%03d", i))`:                         "part-%03d part-*",
		`%%; app.Run(&app.Config{Dir: "db"}); app.Dir = "other"`:             "db other",
		`%%; filepath.Glob("*.log")`:                                         "*.log",
		`%%; s := s + s; os.Create(s); os.Create("/dev/null")`:               "",
		`!cat in | sort >> "$PWD/out" # other`:                               "cat in out sort",
		`%cd sub; !>a`:                                                       "a sub sub/a sub/sub",
	} {
		f := newPathFinder(t.TempDir())
		f.addCell(&cell{text: strings.ReplaceAll(source, "; ", "\n")})
		assert.Equal(t, want, strings.Join(f.patterns().Named, " "), source)
	}
}
