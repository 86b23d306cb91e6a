package main

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	word       = regexp.MustCompile(`[\pL\d][\pL\d'’-]*`)
	inlineCode = regexp.MustCompile("`[^`]*`")
	target     = regexp.MustCompile(`\]\([^)]*\)`)
)

// countWords counts a lesson's words outside code, tables and folded sections.
func countWords(l *lesson) (words int) {
	folded := false
	for _, b := range l.blocks {
		if b.kind != prose {
			continue
		}
		inCode := false
		for line := range strings.SplitSeq(b.text, "\n") {
			switch {
			case strings.HasPrefix(line, fence):
				inCode = !inCode
				continue
			case strings.HasPrefix(line, "<details"):
				folded = true
			case strings.HasPrefix(line, "</details"):
				folded = false
			}
			if inCode || strings.HasPrefix(line, "|") || strings.HasPrefix(line, "![") || strings.HasPrefix(line, "</") || strings.HasPrefix(line, "<!--") {
				continue
			}
			text := target.ReplaceAllString(inlineCode.ReplaceAllString(line, "code"), "]")
			if !folded {
				words += len(word.FindAllString(text, -1))
			}
		}
	}
	return words
}

// imports matches import declarations.
var imports = regexp.MustCompile(`(?m)^import (?:\([^)]*\)|.*)$`)

// countGoLines counts a cell's lines, excluding imports and blank lines.
func countGoLines(text string) (n int) {
	for line := range strings.Lines(imports.ReplaceAllString(text, "")) {
		if strings.TrimSpace(line) != "" {
			n++
		}
	}
	return n
}

// printSize prints the size of a lesson.
func (o *options) printSize(name string) error {
	l, err := readLesson(o.root, name)
	if err != nil {
		return err
	}
	runs, lines := 0, 0
	for _, c := range l.cells() {
		lines += countGoLines(c.text)
		if _, body, _, err := c.split(); err == nil && body != "" {
			runs++
		}
	}
	fmt.Printf("%s: %d words, %d cells that run, %d lines of Go\n", name, countWords(l), runs, lines)
	return nil
}
