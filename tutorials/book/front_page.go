package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

var (
	phaseMap     = regexp.MustCompile(`(?s)<!-- generated: phases -->.*?<!-- end -->`)
	phaseHeading = regexp.MustCompile(`(?m)^## (.+)$`)
)

// writeFrontPage fills in the markers of index.md, and adds the sidebar.
func (b *book) writeFrontPage() error {
	page, err := assets.ReadFile("index.md")
	if err != nil {
		return err
	}
	manual, err := os.ReadFile(manualIndex)
	if err != nil {
		return err
	}
	r := strings.NewReplacer(
		"](../../notebooks/images/", "](images/",
		"<!-- the phases -->", phaseOverview(string(page)),
		"<!-- the playground -->", b.playgroundLink("playground.html"),
		"<!-- the commands -->", b.repository.runInstructions())
	return b.write("index.md", []byte(r.Replace(string(page))+sidebar(string(manual))))
}

// phaseOverview returns a list of links to the sections of the page's map of the course.
func phaseOverview(page string) string {
	var list strings.Builder
	for _, m := range phaseHeading.FindAllStringSubmatch(phaseMap.FindString(page), -1) {
		name, subject, _ := strings.Cut(m[1], ": ")
		fmt.Fprintf(&list, "- [**%s** %s](%s)\n", name, subject, anchorOf(m[1]))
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
