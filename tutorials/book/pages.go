package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	commentLine  = regexp.MustCompile(`(?m)^<!-- .* -->\n`)
	relativeLink = regexp.MustCompile(`\]\(([^)#:][^):]*)\)`)
	throughMap   = regexp.MustCompile(`(?s)^.*?` + phaseMap.String())
)

func (b *book) copyManual() error {
	pages, err := filepath.Glob("docs/[^.]*.md")
	if err != nil {
		return err
	}
	for _, file := range pages {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		text := strings.Replace(string(data), "<!-- link to the playground -->", b.playgroundLink("../playground.html"), 1)
		if err := b.writePage("manual/"+filepath.Base(file), text); err != nil {
			return err
		}
	}
	return nil
}

// copyCoursePages copies the glossary, and what follows the map in the course's README.
func (b *book) copyCoursePages() error {
	for name, file := range map[string]string{"glossary.md": "tutorials/glossary.md", "course.md": "tutorials/README.md"} {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		text := throughMap.ReplaceAllString(string(data), "# About the course")
		if err := b.writePage(name, relativeLink.ReplaceAllString(text, "](../tutorials/$1)")); err != nil {
			return err
		}
	}
	return nil
}

// writePage writes Markdown with its links pointed at the book's pages.
func (b *book) writePage(name, text string) error {
	text, err := b.relink(text, strings.Repeat("../", strings.Count(name, "/")))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return b.write(name, []byte(commentLine.ReplaceAllString(strings.ReplaceAll(text, "\r", ""), "")))
}
