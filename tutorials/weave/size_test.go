package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
