package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	docLink     = regexp.MustCompile(`\]\(\.\./([^)#]*)(#[^)]*)?\)`)
	lessonPage  = regexp.MustCompile(`^tutorials/(\d\d-[0-9a-z-]+)/README\.md$`)
	generatedBy = regexp.MustCompile(`(?m)^<!-- .* -->\n`)
)

// copyManual copies the pages of docs and rewrites their links to lessons and source files.
func (b *book) copyManual() error {
	pages, err := filepath.Glob("docs/*.md")
	if err != nil {
		return err
	}
	for _, file := range pages {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var failed error
		text := docLink.ReplaceAllStringFunc(string(data), func(m string) string {
			found := docLink.FindStringSubmatch(m)
			target, anchor := path.Clean(found[1]), found[2]
			if lesson := lessonPage.FindStringSubmatch(target); lesson != nil {
				return "](../" + lesson[1] + ".ipynb" + anchor + ")"
			}
			switch target {
			case "notebooks/experiment.ipynb":
				return "](../experiment.ipynb)"
			case "tutorials/glossary.md":
				return "](../glossary.md" + anchor + ")"
			case "tutorials/book/index.md", "tutorials/README.md", "README.md":
				return "](../index.md)"
			}
			if err := b.addCodePage(target); err != nil && failed == nil {
				failed = err
			}
			return "](../code/" + target + ".md)"
		})
		if failed != nil {
			return failed
		}
		text = strings.Replace(text, "<!-- link to the playground -->", b.playgroundLink("../playground.html"), 1)
		if err := b.write("manual/"+filepath.Base(file), []byte(generatedBy.ReplaceAllString(strings.ReplaceAll(text, "\r", ""), ""))); err != nil {
			return err
		}
	}
	return nil
}
