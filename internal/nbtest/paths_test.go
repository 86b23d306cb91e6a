package nbtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPaths(t *testing.T) {
	for _, c := range []struct{ source, reads, writes string }{
		{`%%; os.Open("../in"); fmt.Println("in"); engine.Open("data")`, "../in", "data"},
		{`%%; os.OpenFile("in", os.O_RDONLY, 0); os.OpenFile("out", os.O_RDWR, 0)`, "in", "out"},
		{`const dir = "d"; %%; os.ReadFile(dir + "/in"); os.Create(filepath.Join(dir, "out"))`, "d/in", "d/out"},
		{`func count(name string) { os.Open(name) }; %%; count("in")`, "in", ""},
		{`%%; os.Create(fmt.Sprintf("part-%03d", i)); app.Run(&app.Config{Dir: "db"})`, "", "db part-*"},
		{`%%; names, _ := filepath.Glob("*.log"); for _, n := range names { os.Truncate(n, 0) }`, "*.log", "*.log"},
		{`%%; s := s + s; os.Create(s); os.Create("/dev/null")`, "", ""},
		{`!cat in | sort >> "$PWD/out" # other`, "in", "out"},
		{`%cd sub; !touch a`, "", "a sub/a"},
	} {
		f := newPathFinder()
		f.addCell(&cell{text: strings.ReplaceAll(c.source, "; ", "\n")})
		reads, writes := f.patterns()
		assert.Equal(t, c.reads, strings.Join(reads, " "), c.source)
		assert.Equal(t, c.writes, strings.Join(writes, " "), c.source)
	}
}
