package main

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

const changedLesson = "# 90\n\n```go\n" + `import "fmt"

const step = 1

type counter struct{ step int }

func (c *counter) add() { c.step += step }

type named struct{ counter }

func count() int {
	c := named{counter: counter{step: 10}}
	c.counter.add()
	return c.step + map[int]int{step: 0}[1]
}
` + "```\n\n## Counting\n\n```go\n%%\n\tfmt.Println(\"first\")\n\tfmt.Println(\"count\", count())\n```\n\n```output\nfirst\ncount 11\n```\n\n```go\n" + `%test

func TestL90_Counts(t *testing.T) {
	if n := count(); n != 11 {
		t.Fatal("counted", n)
	}
}
` + "```\n"

func prompt(args, diff, result string) string {
	return "\n<!-- change " + args + " -->\n```diff\n" + diff + "\n```\n\n<details><summary>Answer</summary>\n\n```text\n" + result + "\n```\n\n</details>\n"
}

func TestChangesRun(t *testing.T) {
	testcache.DependOnPackages("./tutorials/weave/cell")
	o := project(t, changedLesson+
		prompt("", "-\"count\", count()\n+\"twice\", 2*count()", "twice 22")+
		prompt(`run "Counting"`, "-const step = 1\n+const step = 5", "first\ncount 15")+
		prompt(`run "TestL90" fails`, "-c.step += step\n+c.step -= step", "…: counted 9\n--- FAIL: TestL90_Counts …")+
		prompt(`import "os"`, "-func count() int {\n+func count(n int) int {\n\n-count())\n+count(len(os.Args)))", "count 11")+
		prompt(`fails`, " fmt.Println(\"first\")\n+panic(\"stop\")", "first\npanic: stop")+
		prompt("", "-\"first\"\n+\"second\"", "first")+
		prompt("", "-fmt.Println(\"first\")\n+panic(1)", "panic: 1"))
	require.NoError(t, o.processLesson("90-test"))
	root, err := projectRoot()
	require.NoError(t, err)
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{
		filepath.Join(root, "tutorials/90-test/lesson_test.go"): filepath.Join(o.root, "tutorials/90-test/lesson_test.go"),
	}})
	require.NoError(t, err)
	edit(t, o, "overlay.json", string(overlay))
	binary := filepath.Join(o.root, "lesson.test")
	out, err := exec.Command("go", "test", "-c", "-vet=off", "-o", binary, "-overlay", filepath.Join(o.root, "overlay.json"), "../90-test").CombinedOutput()
	require.NoError(t, err, "%s", out)
	out, _ = exec.Command(binary, "-test.v").CombinedOutput()
	for _, want := range []string{
		"PASS: TestCounting", "PASS: TestL90_Counts", "PASS: TestChange1", "PASS: TestChange2", "PASS: TestChange3", "PASS: TestChange4", "PASS: TestChange5",
		"FAIL: TestChange6", `does not print "first"`, "FAIL: TestChange7", "fails=false",
	} {
		assert.Contains(t, string(out), want)
	}
}

func TestBadChanges(t *testing.T) {
	for want, text := range map[string]string{
		`no selected cell above contains "gone"`:  prompt("", "-gone\n+x", "x"),
		`no selected cell above contains "first"`: prompt(`in "type counter"`, "-first\n+x", "x"),
		`contains "fmt.Println" 2 times`:          prompt("", "-fmt.Println\n+print", "x"),
		"only has declarations":                   prompt("", "-step: 10\n+step: 2", "x"),
		`has the heading or text "gone"`:          prompt(`run "gone"`, "-first\n+x", "x"),
		"only adds lines":                         prompt("", "+x", "x"),
		"does not start with":                     prompt("", "first", "x"),
		"do not parse":                            prompt("", "-\"first\"\n+(", "x"),
		`unexpected "twice"`:                      prompt("twice", "-first\n+x", "x"),
		"inside <details>":                        "\n<!-- change -->\n```diff\n-first\n+x\n```\n",
	} {
		assert.ErrorContains(t, project(t, changedLesson+text).processLesson("90-test"), want)
	}
}

func allLessons(t *testing.T) (lessons []*lesson) {
	t.Helper()
	root, err := projectRoot()
	require.NoError(t, err)
	names, err := (&options{root: root}).selectLessons(nil)
	require.NoError(t, err)
	for _, name := range names {
		l, err := readLesson(root, name)
		require.NoError(t, err)
		lessons = append(lessons, l)
	}
	return lessons
}

// A reader applies a diff line by line, and would lose the rest of a line that it shows in part.
func TestChangesShowWholeLines(t *testing.T) {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") }
	for _, l := range allLessons(t) {
		changes, err := l.changes()
		require.NoError(t, err)
		for i, d := range l.directives("change") {
			whole := map[string]bool{}
			for j, cell := range l.cells() {
				if cell.text == changes[i].cells[j].text {
					continue
				}
				for line := range strings.Lines(cell.text) {
					whole[squeeze(line)] = true
				}
			}

			diff := diffBlock.FindStringSubmatch(strings.Join(d.after, "\n"))[1]
			for line := range strings.SplitSeq(diff, "\n") {
				if line != "" && line[0] != '+' {
					assert.True(t, whole[squeeze(line[1:])], "%s:%d: %q is only part of a line", l.file, d.line, line)
				}
			}
		}
	}
}

func TestChangesFollowTheirCellAndSpareTheExercise(t *testing.T) {
	for _, l := range allLessons(t) {
		changes, err := l.changes()
		require.NoError(t, err)
		for _, c := range changes {
			follows := false
			for i, cell := range l.cells() {
				edited := cell.text != c.cells[i].text
				if cell.line < c.line {
					follows = edited || i == c.run
				}
				assert.False(t, edited && strings.Contains(cell.text, "lab.YourTurn("), "%s:%d: the change edits the reader's solution", l.file, c.line)
			}
			assert.True(t, follows, "%s:%d: move the change below the cell that it edits or runs", l.file, c.line)
		}
	}
}
