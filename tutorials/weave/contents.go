package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/ipynb"
)

// contentsName is the notebook that JupyterLab opens first.
const contentsName = "contents"

// bookOnly matches the picture and the markers that only the web book needs.
var bookOnly = regexp.MustCompile(`\n!\[.*\n|<!-- (generated: phases|end|the phases) -->\n`)

// bookToNotebook points the book's links at their sources, and replaces its instructions for opening the notebooks.
var bookToNotebook = strings.NewReplacer(
	"](manual/", "](../docs/",
	"](course.md", "](../tutorials/README.md",
	"](glossary.md", "](../tutorials/glossary.md",
	"<!-- the commands -->", "`make notebook` opens your own copies, in the directory `mine`. The kernel is GoNB: `%help` in a cell lists its commands.")

// playgroundCell replaces the book's section on the playground. With that section's heading and
// text above it, the tour's first button would be out of view in a window of 1366 by 857.
const playgroundCell = "import \"logbook/engine/lab/film\"\n%%\n\tfilm.Playground(\"tour\")"

// readContents converts the front page of the web book to the contents notebook, with one cell per section.
func (o *options) readContents() (*lesson, error) {
	source := filepath.Join("tutorials", "book", "index.md")
	page, err := os.ReadFile(filepath.Join(o.root, source))
	if err != nil {
		return nil, err
	}
	text := bookToNotebook.Replace(bookOnly.ReplaceAllString(string(page), ""))
	if !strings.Contains(text, ".ipynb)") {
		return nil, fmt.Errorf("%s links to no lesson", source)
	}
	l := &lesson{name: contentsName, file: source}
	for i, section := range strings.Split(text, "\n## ") {
		if i > 0 {
			section = "## " + section
		}
		b := block{kind: prose, text: strings.TrimSpace(section)}
		if strings.HasSuffix(b.text, "<!-- the playground -->") {
			b = block{kind: code, text: playgroundCell}
		}
		l.blocks = append(l.blocks, b)
	}
	return l, nil
}

// weaveContents writes or checks the maps of the course, and the contents notebook. With run, it executes the notebook,
// whose stored output shows the playground as soon as the reader opens it.
func (o *options) weaveContents(run bool) error {
	if err := o.weavePhases(); err != nil {
		return err
	}
	l, err := o.readContents()
	if err != nil {
		return err
	}
	stored, err := o.readNotebook(contentsName)
	if err != nil {
		return err
	}
	if run && !o.check {
		if stored, err = o.runNBClient(l); err != nil {
			return err
		}
		for i, c := range stored.Cells {
			stored.Cells[i].Outputs = normalize(c.Outputs)
			if slices.ContainsFunc(c.Outputs, func(out ipynb.Output) bool { return out.Type == "error" }) {
				return fmt.Errorf("%s: cell failed in the kernel:\n%s", o.notebookFile(contentsName), textOf(c.Outputs))
			}
		}
	}
	n := l.weaveNotebook(stored)
	if err := o.linkSections(l, n); err != nil {
		return err
	}
	book, err := n.Encode()
	if err != nil {
		return err
	}
	if !o.check {
		return o.writeNotebook(contentsName, book)
	}
	return o.compare(l, o.notebookFile(contentsName), book)
}
