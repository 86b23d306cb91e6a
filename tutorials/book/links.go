package main

import (
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"

	"logbook/tutorials/internal/course"
)

var (
	link        = regexp.MustCompile(`\]\(\.\./([^)#]+)(#(?:[^()]|\([^()]*\))*)?\)`)
	ownSection  = regexp.MustCompile(`\]\(([\w-]+\.ipynb)(#(?:[^()]|\([^()]*\))*)\)`)
	lessonPage  = regexp.MustCompile(`^tutorials/(\d\d-[0-9a-z-]+)/README\.md$`)
	notInAnchor = regexp.MustCompile(`[^\w -]`)
)

// relink points the links of a text from a top-level directory, such as docs, at the book's pages, and creates the pages
// of source files. toRoot leads from the text's own page to the front page's directory.
func (b *book) relink(text, toRoot string) (string, error) {
	text = ownSection.ReplaceAllStringFunc(text, func(m string) string {
		found := ownSection.FindStringSubmatch(m)
		return "](" + found[1] + anchorOf(found[2]) + ")"
	})

	var failed error
	text = link.ReplaceAllStringFunc(text, func(m string) string {
		found := link.FindStringSubmatch(m)
		page, err := b.pageFor(path.Clean(found[1]), anchorOf(found[2]))
		failed = errors.Join(failed, err)
		return "](" + toRoot + page + ")"
	})
	return text, failed
}

// pageFor returns the place in the book that shows a file of the repository.
func (b *book) pageFor(file, anchor string) (string, error) {
	if lesson := lessonPage.FindStringSubmatch(file); lesson != nil {
		return lesson[1] + ".ipynb" + anchor, nil
	}
	switch file {
	case "README.md", "tutorials/book/index.md":
		if anchor == "" {
			return "index.md", nil
		}
	case "tutorials/glossary.md":
		return "glossary.md" + anchor, nil
	case "tutorials/README.md":
		return courseSection(anchor), nil
	}
	if slices.Contains(starterNotebooks(), file) {
		return path.Base(file), nil
	}
	if path.Dir(file) == "docs" && path.Ext(file) == ".md" {
		return "manual/" + path.Base(file) + anchor, nil
	}
	if path.Ext(file) != ".md" {
		anchor = ""
	}
	return codePage(file) + anchor, b.addCodePage(file)
}

// courseSection returns the place of a section of tutorials/README.md, whose map is on the front page.
func courseSection(anchor string) string {
	if anchor == "" {
		return "index.md#the-course"
	}
	for heading := range course.Parts() {
		if anchor == anchorOf(heading) {
			return "index.md" + anchor
		}
	}
	return "course.md" + anchor
}

// anchorOf returns the book's anchor for a heading, or for JupyterLab's anchor of that heading.
func anchorOf(heading string) string {
	if heading == "" {
		return ""
	}
	return "#" + strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}
