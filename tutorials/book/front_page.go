package main

import (
	"fmt"
	"regexp"
	"strings"

	"logbook/tutorials/internal/course"
)

var (
	phaseMap     = regexp.MustCompile(`(?s)<!-- generated: phases -->.*?<!-- end -->`)
	phaseHeading = regexp.MustCompile(`(?m)^## (.+)$`)
	notInAnchor  = regexp.MustCompile(`[^\w -]`)
)

// writeFrontPage adds an overview of the phases, the link to the playground and each phase's table of contents to index.md.
func (b *book) writeFrontPage() error {
	page, err := assets.ReadFile("index.md")
	if err != nil {
		return err
	}
	var contents strings.Builder
	for heading, p := range course.Parts() {
		fmt.Fprintf(&contents, "```{toctree}\n:maxdepth: 1\n:caption: %q\n:hidden:\n\n", heading)
		for _, l := range p.All() {
			fmt.Fprintln(&contents, l.Name)
		}
		contents.WriteString("```\n\n")
	}
	r := strings.NewReplacer(
		"](../../notebooks/images/", "](images/",
		"<!-- the phases -->", phaseOverview(string(page)),
		"<!-- the playground -->", b.playgroundLink("playground.html"),
		"<!-- the lessons -->\n\n", contents.String())
	return b.write("index.md", []byte(r.Replace(string(page))))
}

// phaseOverview returns a list of links to the sections of the page's map of the course.
func phaseOverview(page string) string {
	var list strings.Builder
	for _, m := range phaseHeading.FindAllStringSubmatch(phaseMap.FindString(page), -1) {
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		name, subject, _ := strings.Cut(m[1], ": ")
		fmt.Fprintf(&list, "- [**%s** %s](#%s)\n", name, subject, anchor)
	}
	return "```{container} phases\n" + list.String() + "```"
}

// playgroundLink returns a button that opens the playground at url, or "" for the EPUB, which does not include it.
func (b *book) playgroundLink(url string) string {
	if b.epub {
		return ""
	}
	return fmt.Sprintf(`<p><a class="button" href=%q>Open the playground</a></p>`, url)
}
