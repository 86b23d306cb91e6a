package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"logbook/tutorials/internal/course"
)

// A phaseMap is a page with a generated map of the course.
type phaseMap struct {
	file   string
	link   string // the format of a link to a lesson
	render func(link func(course.Lesson) string) string
}

var phaseMaps = []phaseMap{
	{"README.md", "tutorials/%s/README.md", phaseTable},
	{"tutorials/README.md", "%s/README.md", phaseSections},
	{"tutorials/book/index.md", "%s.ipynb", phaseSections},
}

var phaseBlock = regexp.MustCompile(`(?s)<!-- generated: phases -->\n(.*?)<!-- end -->`)

// weavePhases writes or checks the maps of the course, and the time that their pages state.
func (o *options) weavePhases() error {
	titles := map[string]string{}
	for _, p := range course.Parts() {
		for _, l := range p.Lessons {
			data, err := os.ReadFile(filepath.Join(o.root, "tutorials", l.Name, "README.md"))
			if err != nil {
				return err
			}
			titles[l.Name], _, _ = strings.Cut(strings.TrimPrefix(string(data), "# "), "\n")
		}
	}
	hours, err := o.coreHours()
	if err != nil {
		return err
	}
	for _, m := range phaseMaps {
		page, err := os.ReadFile(filepath.Join(o.root, m.file))
		if err != nil {
			return err
		}
		at := phaseBlock.FindSubmatchIndex(page)
		if at == nil {
			return fmt.Errorf("%s has no section <!-- generated: phases --> … <!-- end -->", m.file)
		}
		text := m.render(func(l course.Lesson) string {
			link := fmt.Sprintf("[%s]("+m.link+")", titles[l.Name], l.Name)
			if l.Recommended {
				return "**" + link + "**"
			}
			return link
		})
		want := fmt.Appendf(nil, "%s\n%s\n%s", page[:at[2]], text, page[at[3]:])
		if stated := statedHours.Find(want); stated != nil {
			want = bytes.Replace(want, stated, []byte("about "+hours+" hours"), 1)
		}
		if o.check {
			err = o.compare(&lesson{file: "tutorials/internal/course/course.go"}, m.file, want)
		} else {
			err = o.write(m.file, want)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// phaseTable returns a table with one row for each part but the extras.
func phaseTable(link func(course.Lesson) string) string {
	var b strings.Builder
	b.WriteString("| part | lessons |\n| --- | --- |\n")
	for heading, p := range course.Parts() {
		if heading == course.Extras.Title {
			continue
		}
		var links []string
		for _, l := range p.Lessons {
			links = append(links, link(l))
		}
		fmt.Fprintf(&b, "| %s | %s |\n", heading, strings.Join(links, ", "))
	}
	return b.String()
}

// phaseSections returns a section for each part, with the question of each lesson and the prerequisite of each extra.
func phaseSections(link func(course.Lesson) string) string {
	var sections []string
	for heading, p := range course.Parts() {
		var b strings.Builder
		fmt.Fprintf(&b, "## %s\n\n", heading)
		for _, l := range p.Lessons {
			after := ""
			if l.After != "" {
				after = fmt.Sprintf(" (after %s)", l.After)
			}
			fmt.Fprintf(&b, "- %s%s: %s\n", link(l), after, l.Question)
		}
		sections = append(sections, b.String())
	}
	return strings.Join(sections, "\n")
}
