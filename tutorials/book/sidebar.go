package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"logbook/tutorials/internal/course"
)

// manualIndex has a section for each group of pages, with a table row for each page.
const manualIndex = "docs/README.md"

var manualRow = regexp.MustCompile(`(?m)^\| \[[^]]+\]\(([\w-]+)\.md\)`)

// sidebar returns the book's tables of contents, given the text of manualIndex. The Next links follow the same order.
func sidebar(manual string) string {
	var out strings.Builder
	addGroup := func(caption string, pages []string) {
		fmt.Fprintf(&out, "\n```{toctree}\n:maxdepth: 1\n:caption: %q\n:hidden:\n\n%s\n```\n", caption, strings.Join(pages, "\n"))
	}
	for heading, part := range course.Parts() {
		var pages []string
		for _, l := range part.Lessons {
			pages = append(pages, l.Name)
		}
		if heading == course.Extras.Title {
			heading += " (optional)"
		}
		addGroup(heading, pages)
	}
	addGroup("More", slices.Concat(course.Starters, []string{"course", "glossary", "index-of-terms", "manual/README"}))
	for _, section := range strings.Split(manual, "\n## ")[1:] {
		var pages []string
		for _, row := range manualRow.FindAllStringSubmatch(section, -1) {
			pages = append(pages, "manual/"+row[1])
		}
		heading, _, _ := strings.Cut(section, "\n")
		addGroup("Manual: "+strings.TrimSpace(heading), pages)
	}
	return out.String()
}
