package main

import (
	"regexp"
	"strings"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"
)

var testCell = regexp.MustCompile(`(?m)^%test\b`)

// foldAnswers hides, until the reader asks, the outputs between a prediction and its explanation, and the tests in the rest
// of that section, which assert the answer. The lessons fold their own explanations and solutions.
func foldAnswers(cells []ipynb.Cell) {
	var predicted, unexplained bool // of the current section
	for i := range cells {
		cell := &cells[i]
		text := string(cell.Source)
		switch {
		case cell.Type == "markdown":
			predicted = strings.Contains(text, "**Predict:") || (predicted && !strings.HasPrefix(text, "## "))
			unexplained = course.AwaitsAnswer(text, unexplained)
		case unexplained:
			hide(cell, "hide-output", "the output")
		case predicted && testCell.MatchString(text):
			hide(cell, "hide-cell", "the test of this answer")
		}
	}
}

// hide gives a code cell one of MyST-NB's tags for hiding content, and labels the control that shows it.
func hide(cell *ipynb.Cell, tag, what string) {
	cell.Metadata["tags"] = []any{tag}
	options := renderOptions(cell)
	options["code_prompt_show"], options["code_prompt_hide"] = "Show "+what, "Hide "+what
}

// renderOptions returns MyST-NB's options in a cell's metadata, and adds them if there are none.
func renderOptions(cell *ipynb.Cell) map[string]any {
	metadata := cell.Metadata
	if metadata["mystnb"] == nil {
		metadata["mystnb"] = map[string]any{}
	}
	return metadata["mystnb"].(map[string]any)
}

// openFolds opens the folds in a lesson's text, such as explanations and solutions, since many EPUB readers cannot.
func openFolds(text string) string {
	return strings.ReplaceAll(text, "<details>", `<details open="open">`)
}
