package nbtest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestScriptsMentionPaths(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"fetch.sh":    "rm ../inbox/*.csv # not ../comment\ngo test ./...",
		"bin/fetch":   "#!/bin/sh\nrm ../inbox/*.csv",
		"fetch.py":    `for f in glob.glob("../inbox/*.csv"):`,
		"outer.sh":    "./outer.sh; X=1 sh -e fetch.sh",
		"parent.sh":   "cd ..\nrm inbox/*.csv",
		"listing.txt": "../inbox/*.csv",
	} {
		writeFile(t, filepath.Join(dir, name), text)
	}

	for source, want := range map[string]bool{
		"!./fetch.sh":                           true,
		"!time bin/fetch":                       true,
		"!python3 fetch.py":                     true,
		"%%bash\n. ./outer.sh":                  true,
		"!./parent.sh":                          true,
		"%%\nrun(ctx, `./` + `fetch.sh`)":       true,
		"%%writefile new.sh\nrm ../inbox/*.csv": true,
		"!cat listing.txt":                      false,
		"!ls # ./fetch.sh":                      false,
	} {
		f := newPathFinder(dir)
		f.addCell(&cell{text: source})
		named := strings.Join(f.patterns().Named, " ")
		assert.Equal(t, want, strings.Contains(named, "../inbox/*.csv"), "%s: %s", source, named)
		assert.NotContains(t, named, "../comment")
	}
}

func TestScriptsRunBy(t *testing.T) {
	f := newPathFinder(t.TempDir())
	writeFile(t, filepath.Join(f.dir, "export.sh"), "kcat -G export orders")
	writeFile(t, filepath.Join(f.dir, "outer.sh"), "./outer.sh\n./export.sh")
	f.addCell(&cell{text: "%%writefile new.sh\nsh export.sh"})

	for code, want := range map[string]bool{
		`exec.Command("./export.sh").Run()`:                         true,
		"must(exec.CommandContext(ctx, `sh`, `-c`, `./export.sh`))": true,
		"if true\nthen ./export.sh; fi":                             true,
		"./outer.sh":                                                true,
		"bash new.sh":                                               true,
		"wc -l export.sh":                                           false,
		`os.ReadFile("export.sh")`:                                  false,
	} {
		assert.Equal(t, want, strings.Contains(f.scriptsRunBy(code), "kcat"), code)
	}
}

func TestAScriptEmptiesOnlyACopy(t *testing.T) {
	dir := newModule(t)
	writeFile(t, dir+"/../inbox/monday.csv", "order,17\n")
	writeFile(t, dir+"/fetch.sh", "cat ../inbox/*.csv && rm ../inbox/*.csv\n")
	writeNotebook(t, dir+"/n.ipynb", ran("!sh fetch.sh", "order,17\n"))
	write(t, dir+"/n.ipynb")

	verdicts, out := goTest(dir, "./n-test")
	assert.Equal(t, map[string]string{"TestCell1": "PASS"}, verdicts, out)
	assert.Equal(t, "order,17\n", readFile(t, dir+"/../inbox/monday.csv"))
}
