package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/tutorials/internal/course"
)

// In a pattern, each letter is a part of a lesson, and parentheses are a fold.
func TestFoldOutputs(t *testing.T) {
	expand := strings.NewReplacer(
		"P", "**Predict:** what?\n\n", "E", "<details>\n<summary>Explanation</summary>\n</details>\n\n",
		"H", "## Next\n\n", "c", "```go\n%%\nrun()\n```\n\n", "o", "```output\n1\n```\n\n",
		"s", sampleBegin+"\n\n```text\n1\n```\n\n"+sampleEnd+"\n\n",
		"(", course.OutputBegin+"\n\n", ")", course.OutputEnd+"\n\n",
	).Replace
	for pattern, want := range map[string]string{
		"co":         "co",
		"PcoEco":     "Pc(o)Eco",
		"PcoscsHco":  "Pc(os)c(s)Hco",
		"PccoEPco":   "Pcc(o)EPc(o)",
		"Hc(o)Pc(o)": "HcoPc(o)",
		"Pco)E":      "Pc(o)E",
	} {
		got, err := foldOutputs("90-test", expand(pattern))
		require.NoError(t, err)
		assert.Equal(t, strings.TrimSpace(expand(want))+"\n", got, pattern)
	}
}
