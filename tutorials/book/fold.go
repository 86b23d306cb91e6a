package main

import (
	"regexp"
	"strings"
)

// collapsedMarker marks a section that gives away an answer. It may be followed by a paragraph on how to open the
// section in JupyterLab, which does not apply to the book.
var collapsedMarker = regexp.MustCompile(`<!-- collapsed -->\n*(.*JupyterLab.*)?`)

var (
	subheading = regexp.MustCompile(`(?m)^#{3,} (.+)$`)
	testCell   = regexp.MustCompile(`(?m)^%test\b`)
)

// foldAnswers hides, until the reader asks, the outputs between a prediction and its explanation, the tests in the rest
// of that section, which assert the answer, and collapsed sections. The lessons fold their own explanations and solutions.
func foldAnswers(cells []map[string]any) []map[string]any {
	var out []map[string]any
	var predicted, unexplained, collapsed bool // of the current section
	endSection := func() {
		if collapsed {
			id := "end-" + out[len(out)-1]["id"].(string)
			out = append(out, map[string]any{"cell_type": "markdown", "id": id, "metadata": map[string]any{}, "source": "</details>"})
		}
		predicted, unexplained, collapsed = false, false, false
	}
	for _, cell := range cells {
		text := joinLines(cell["source"])
		switch {
		case cell["cell_type"] == "markdown":
			if strings.HasPrefix(text, "## ") {
				endSection()
			}
			if question, explanation := strings.LastIndex(text, "**Predict"), strings.LastIndex(text, "<summary>Explanation"); question != explanation {
				predicted, unexplained = predicted || question >= 0, question > explanation
			}
			if collapsedMarker.MatchString(text) {
				collapsed = true
				text = collapsedMarker.ReplaceAllString(text, "<details>\n<summary>Show this section, which gives away the answer</summary>\n\n")
			}
			if collapsed {
				// A heading would start an HTML section that ends outside the fold, and would show in the page's contents.
				cell["source"] = subheading.ReplaceAllString(text, "**$1**")
			}
		case unexplained:
			hide(cell, "hide-output", "the output")
		case predicted && testCell.MatchString(text):
			hide(cell, "hide-cell", "the test of this answer")
		}
		out = append(out, cell)
	}
	endSection()
	return out
}

// hide gives a code cell one of MyST-NB's tags for hiding content, and labels the control that shows it.
func hide(cell map[string]any, tag, what string) {
	cell["metadata"].(map[string]any)["tags"] = []string{tag}
	options := renderOptions(cell)
	options["code_prompt_show"], options["code_prompt_hide"] = "Show "+what, "Hide "+what
}

// renderOptions returns MyST-NB's options in a cell's metadata, and adds them if there are none.
func renderOptions(cell map[string]any) map[string]any {
	metadata := cell["metadata"].(map[string]any)
	if metadata["mystnb"] == nil {
		metadata["mystnb"] = map[string]any{}
	}
	return metadata["mystnb"].(map[string]any)
}

// openFolds opens the folds in a lesson's text, such as explanations and solutions, since many EPUB readers cannot.
func openFolds(text string) string {
	return strings.ReplaceAll(collapsedMarker.ReplaceAllString(text, ""), "<details>", `<details open="open">`)
}
