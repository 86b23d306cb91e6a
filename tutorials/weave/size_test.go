package main

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/tutorials/internal/course"
)

func TestMeasure(t *testing.T) {
	for source, want := range map[string]size{
		"# 90 A title\n\nSee [two words](../a/b.md) and `a; b`.":            {words: 8},
		"<details>\n<summary>Why?</summary>\n\nNobody knows.\n\n</details>": {words: 3},
		"~~~go\nimport (\n\t\"fmt\"\n)\n\nimport \"os\"\n\n%%\n\tf()\n~~~":  {lines: 2},
		"~~~go\n%%\n\tlab.Grade(f)\n~~~\n\n~~~output\nNOT STARTED\n~~~":     {lines: 3, exercises: 1},
		"~~~go\n%%\n~~~\n\n<!-- one run -->\nA sample.\n<!-- /one run -->":  {lines: 1},
		"Try it.\n\n<!-- change in \"a > b\" -->\n~~~diff\n-a\n+b\n~~~":     {words: 2, lines: 2, changes: 1},
	} {
		l := &lesson{file: "README.md"}
		require.NoError(t, l.parse(strings.ReplaceAll(source, "~~~", fence)))
		assert.Equal(t, want, measure(l), source)
	}
	assert.InDelta(t, 2+3+10+6, size{words: 340, lines: 36, exercises: 1, changes: 2}.minutes(), 0.001)
}

func TestStatedTimeFollowsTheLesson(t *testing.T) {
	body := "\n\n## Text\n\nAbout 1 minutes. " + strings.Repeat("word ", 14*wordsPerMinute)
	o := project(t, "# 90\n\nAbout 5 minutes."+body)
	o.check = true
	require.ErrorContains(t, o.processLesson("90-test"), `should be "About 15 minutes"`)
	o.check = false
	require.NoError(t, o.processLesson("90-test"))
	assert.Equal(t, "# 90\n\nAbout 15 minutes."+body, read(t, o, "tutorials/90-test/README.md"))
}

// The README and the maps of the course state these times.
func TestCoreTakesSevenHours(t *testing.T) {
	root, err := projectRoot()
	require.NoError(t, err)
	total := 0.0
	for _, p := range course.Phases {
		for _, listed := range p.Lessons {
			l, err := readLesson(root, listed.Name)
			require.NoError(t, err)
			minutes := measure(l).minutes()
			total += minutes
			if l.name == "00-tour" {
				assert.LessOrEqual(t, math.Round(minutes), 10.0, "the minutes of the tour")
			}
		}
	}
	assert.LessOrEqual(t, total, 7*60.0, "the minutes of the core lessons; shorten one, or make a new lesson an extra")
}
