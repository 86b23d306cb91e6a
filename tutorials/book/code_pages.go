package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// noSearch is the front matter that keeps a page out of the search index.
const noSearch = "---\nno-search: true\n---\n\n"

// codePage returns the name of the page that lists target. GitHub Pages leaves out names that begin with a dot.
func codePage(target string) string { return strings.ReplaceAll("code/"+target+".md", "/.", "/dot-") }

// addCodePage creates the page for a source file, or for a directory and its files.
func (b *book) addCodePage(target string) error {
	if b.pages[target] {
		return nil
	}
	b.pages[target] = true
	info, err := os.Stat(filepath.FromSlash(target))
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return b.writeFilePage(target)
	}
	entries, err := os.ReadDir(filepath.FromSlash(target))
	if err != nil {
		return err
	}
	var page bytes.Buffer
	fmt.Fprintf(&page, noSearch+"# %s\n\n", target)
	for _, e := range entries {
		name := path.Join(target, e.Name())
		hidden := strings.HasPrefix(e.Name(), ".")
		if hidden || e.IsDir() || strings.HasSuffix(name, "_test.go") || !readable(name) {
			continue
		}
		if err := b.addCodePage(name); err != nil {
			return err
		}
		fmt.Fprintf(&page, "- [%s](/%s)\n", e.Name(), codePage(name))
	}
	return b.write(codePage(target), page.Bytes())
}

// lexers maps file extensions to Pygments lexers.
var lexers = map[string]string{
	".go": "go", ".py": "python", ".md": "markdown", ".json": "json", ".yaml": "yaml", ".yml": "yaml", ".toml": "toml",
	".txt": "text", ".tsv": "text", ".hex": "text", ".hash": "text",
}

func readable(name string) bool { return lexers[path.Ext(name)] != "" }

func (b *book) writeFilePage(target string) error {
	data, err := os.ReadFile(filepath.FromSlash(target))
	if err != nil {
		return err
	}
	const most = 200_000
	if len(data) > most {
		data = append(data[:most:most], "\n… (truncated)\n"...)
	}

	text := string(data)
	body := listing(cmp.Or(lexers[path.Ext(target)], "text"), text, 1)
	if path.Ext(target) == ".md" {
		body = markdownListing(text)
	}
	return b.write(codePage(target), []byte(noSearch+"# "+target+"\n\n"+body))
}

// listing returns a code block whose lines are numbered from first.
func listing(lexer, text string, first int) string {
	const fence = "````````"
	return fmt.Sprintf("%s{code-block} %s\n:lineno-start: %d\n\n%s\n%[1]s\n",
		fence, lexer, first, strings.TrimRight(text, "\n"))
}

// sectionHeading matches a fenced block, or a heading below the title.
var sectionHeading = regexp.MustCompile("(?ms:^```.*?^```)|(?m:^#{2,6} (.+)$)")

// markdownListing lists each section of a Markdown file below its heading, so that links reach it.
func markdownListing(text string) string {
	var page strings.Builder
	start := 0
	listUpTo := func(end int) {
		if end > start {
			page.WriteString(listing("markdown", text[start:end], 1+strings.Count(text[:start], "\n")))
		}
		start = end
	}

	for _, m := range sectionHeading.FindAllStringSubmatchIndex(text, -1) {
		if m[2] >= 0 {
			listUpTo(m[0])
			fmt.Fprintf(&page, "\n## %s\n\n", text[m[2]:m[3]])
		}
	}
	listUpTo(len(text))
	return page.String()
}

// writeCodeIndex writes the table of contents for the source pages.
func (b *book) writeCodeIndex() error {
	var pages []string
	for p := range b.pages {
		pages = append(pages, p)
	}
	slices.Sort(pages)
	var s strings.Builder
	s.WriteString(noSearch + "# The code\n\nThe files that lessons point to.\n\n```{toctree}\n:maxdepth: 1\n\n")
	for _, p := range pages {
		fmt.Fprintf(&s, "%s\n", codePage(p))
	}
	s.WriteString("```\n")
	return b.write("code.md", []byte(s.String()))
}
