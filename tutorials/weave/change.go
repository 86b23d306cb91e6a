package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A change is a "change this" prompt: edits to the lesson's cells, and the result of running one cell afterwards.
type change struct {
	line    int
	cells   []codeCell // all cells of the lesson, after the edits
	run     int        // the index in cells of the cell to run
	imports []string   // packages that only the edits use
	fails   bool       // whether the cell exits with an error
	want    string     // lines of its output
}

// changes returns a lesson's "change this" prompts.
func (l *lesson) changes() ([]change, error) {
	var out []change
	for _, d := range l.directives("change") {
		c, err := parseChange(d, l.cells())
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", l.file, d.line, err)
		}
		out = append(out, c)
	}
	return out, nil
}

var (
	diffBlock   = regexp.MustCompile("(?s)^\n*" + fence + "diff\n(.*?)\n" + fence)
	resultBlock = regexp.MustCompile("(?s)" + fence + "text\n(.+?)\n" + fence)
)

func parseChange(d directive, cells []codeCell) (change, error) {
	c := change{line: d.line, cells: cells}
	args, err := d.fields()
	if err != nil {
		return c, err
	}
	var in, run string
	for len(args) > 0 {
		switch {
		case args[0] == "fails":
			c.fails, args = true, args[1:]
		case args[0] == "in" && len(args) > 1:
			in, args = args[1], args[2:]
		case args[0] == "run" && len(args) > 1:
			run, args = args[1], args[2:]
		case args[0] == "import" && len(args) > 1:
			c.imports, args = append(c.imports, args[1]), args[2:]
		default:
			return c, fmt.Errorf(`unexpected %q; a change has the form: change [in "CELL"] [run "CELL"] [import "PATH"] [fails]`, args[0])
		}
	}
	text, _, folded := strings.Cut(strings.Join(d.after, "\n"), "</details>")
	diff, result := diffBlock.FindStringSubmatch(text), resultBlock.FindStringSubmatch(text)
	if diff == nil || result == nil || !folded {
		return c, errors.New("a change needs a block tagged diff directly below it, and then its result in a block tagged text inside <details>")
	}
	c.want = result[1]
	for hunk := range strings.SplitSeq(diff[1], "\n\n") {
		edited, err := c.edit(hunk, in)
		if err != nil {
			return c, err
		}
		c.run = max(c.run, edited)
	}
	if run != "" {
		next := slices.IndexFunc(cells[c.run:], func(cell codeCell) bool { return cell.named(run) && cell.runs() })
		if next < 0 {
			return c, fmt.Errorf("no cell that runs, from the edited one on, has the heading or text %q", run)
		}
		c.run += next
	}
	if !cells[c.run].runs() {
		return c, errors.New(`the edited cell only has declarations; select the cell to run with: run "CELL"`)
	}
	return c, nil
}

// edit applies one hunk of a diff to the nearest cell above the prompt that is named in and has the old text. It
// returns the index of that cell.
func (c *change) edit(hunk, in string) (int, error) {
	var before, after []string
	for line := range strings.SplitSeq(hunk, "\n") {
		if line == "" || !strings.ContainsAny(line[:1], "-+ ") {
			return 0, fmt.Errorf("the diff's line %q does not start with -, + or a space", line)
		}
		if line[0] != '+' {
			before = append(before, strings.Fields(line[1:])...)
		}
		if line[0] != '-' {
			after = append(after, line[1:])
		}
	}
	if len(before) == 0 {
		return 0, errors.New("the diff only adds lines; show where, with a line of the cell that starts with a space")
	}
	text := strings.Join(before, " ")
	old := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(text), " ", `\s+`))
	for i, cell := range slices.Backward(c.cells) {
		if cell.line > c.line || !cell.named(in) {
			continue
		}
		switch n := len(old.FindAllString(cell.text, -1)); {
		case n == 1:
			c.cells[i].text = old.ReplaceAllLiteralString(cell.text, strings.TrimSpace(strings.Join(after, "\n")))
			return i, nil
		case n > 1:
			return 0, fmt.Errorf("the cell at line %d contains %q %d times; quote more of it", cell.line, text, n)
		}
	}
	return 0, fmt.Errorf("no selected cell above contains %q", text)
}

// named reports whether name is the cell's heading or occurs in its text.
func (c codeCell) named(name string) bool { return c.heading == name || strings.Contains(c.text, name) }

// runs reports whether the cell has a main body or tests.
func (c codeCell) runs() bool {
	_, body, _, err := c.split() // the caller reports a cell that does not parse
	return err != nil || c.isTest() || strings.TrimSpace(body) != ""
}
