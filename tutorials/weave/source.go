package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest"
	"logbook/internal/testcache"
	"logbook/tutorials/internal/course"
)

// lesson is a lesson's parsed Markdown source.
type lesson struct {
	name   string // NN-name
	file   string // path of its README.md, from the project root
	blocks []block

	declared []testcache.Input // by its cells, in their last run in the kernel
}

type kind int

const (
	prose  kind = iota
	code        // a code cell
	output      // expected output of the preceding code cell
	answer      // an exercise's solution: prose in the notebook, code in the test
	sample      // example output; omitted from the notebook
)

// These markers enclose a generated sample.
const (
	sampleBegin = "<!-- one run -->"
	sampleEnd   = "<!-- /one run -->"
)

// block is a run of lines of the source.
type block struct {
	kind kind
	text string // without fences, without the last newline
	line int    // 1-based line number of the text
}

func (l *lesson) position(b block) string { return fmt.Sprintf("%s:%d", l.file, b.line) }

const fence = "```"

// fenceKind returns the kind of block that a fence's info string selects.
func fenceKind(info string) kind {
	switch strings.TrimSpace(info) {
	case "go":
		return code
	case "output":
		return output
	case "go answer":
		return answer
	}
	return prose
}

func sourceFile(name string) string { return filepath.Join("tutorials", name, "README.md") }

func readLesson(root, name string) (*lesson, error) {
	l := &lesson{name: name, file: sourceFile(name)}
	data, err := os.ReadFile(filepath.Join(root, l.file))
	if err != nil {
		return nil, err
	}
	if err := l.parse(string(data)); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *lesson) parse(source string) error {
	var text []string
	start := 1
	flush := func(k kind, next int) {
		if k != prose || strings.TrimSpace(strings.Join(text, "")) != "" {
			l.blocks = append(l.blocks, block{k, strings.Join(text, "\n"), start})
		}
		text, start = nil, next
	}
	current, inside, sampling := prose, false, false
	n := 0
	for line := range strings.Lines(source) {
		n++
		line = strings.TrimSuffix(line, "\n")
		isFence := strings.HasPrefix(line, fence)
		switch {
		case sampling:
			if sampling = line != sampleEnd; sampling {
				text = append(text, line)
			} else {
				flush(sample, n+1)
			}
		case (line == course.OutputBegin || line == course.OutputEnd) && !inside:
			text = append(text, "") // the notebook has no such fold
		case line == sampleBegin && !inside:
			flush(prose, n+1)
			sampling = true
		case isFence && !inside:
			inside = true
			if current = fenceKind(line[len(fence):]); current == prose || current == answer {
				text = append(text, line) // part of the prose around it
				continue
			}
			flush(prose, n+1)
		case isFence && inside:
			inside = false
			if current == prose || current == answer {
				text = append(text, line)
				continue
			}
			flush(current, n+1)
		default:
			text = append(text, line)
		}
	}
	if inside {
		return fmt.Errorf("%s:%d: the last fenced block is not closed", l.file, start)
	}
	if sampling {
		return fmt.Errorf("%s:%d: the last sample does not end with %s", l.file, start, sampleEnd)
	}
	flush(prose, n+1)
	return l.validate()
}

func (l *lesson) validate() error {
	for i, b := range l.blocks {
		if b.kind == output && (i == 0 || l.blocks[i-1].kind != code) {
			return fmt.Errorf("%s: an output block must directly follow a code cell", l.position(b))
		}
		if b.kind == sample && (i == 0 || l.blocks[i-1].kind != code && l.blocks[i-1].kind != output) {
			return fmt.Errorf("%s: a sample must directly follow a code cell or its output", l.position(b))
		}
	}
	return nil
}

// answers returns the "go answer" blocks inside prose.
func (l *lesson) answers() []block {
	var out []block
	for _, b := range l.blocks {
		if b.kind != prose {
			continue
		}
		var text []string
		inside, start := false, 0
		for i, line := range strings.Split(b.text, "\n") {
			switch {
			case !inside && strings.HasPrefix(line, fence) && fenceKind(line[len(fence):]) == answer:
				inside, text, start = true, nil, b.line+i+1
			case inside && strings.HasPrefix(line, fence):
				inside = false
				out = append(out, block{answer, strings.Join(text, "\n"), start})
			case inside:
				text = append(text, line)
			}
		}
	}
	return out
}

// cells returns the code cells, each with the output expected of it.
func (l *lesson) cells() []codeCell {
	var out []codeCell
	heading := l.name
	for i, b := range l.blocks {
		if b.kind == prose {
			heading = nbtest.LastHeading(b.text, heading)
		}
		if b.kind != code {
			continue
		}
		c := codeCell{block: b, number: len(out) + 1, heading: heading}
		if i+1 < len(l.blocks) && l.blocks[i+1].kind == output {
			c.want = l.blocks[i+1].text
			c.wantLine = l.blocks[i+1].line
			i++
		}
		if i+1 < len(l.blocks) && l.blocks[i+1].kind == sample {
			c.sample, c.sampleLine = l.blocks[i+1].text, l.blocks[i+1].line
		}
		out = append(out, c)
	}
	return out
}

// codeCell is a code block with its expected output.
type codeCell struct {
	block
	number   int
	heading  string // nearest heading above the cell
	want     string // expected output; empty: none
	wantLine int
	// sample is the cell's example output. sampleLine is 0 if the cell has no sample markers.
	sample     string
	sampleLine int
}

// isTest reports whether the cell runs its tests.
func (c codeCell) isTest() bool {
	for line := range strings.Lines(c.text) {
		if strings.TrimSpace(line) == "%test" {
			return true
		}
	}
	return false
}

// split returns the cell's declarations and main body, and the line of the body. A cell without "%%" or func main has no body.
func (c codeCell) split() (decls, body string, bodyLine int, err error) {
	source := cells.Split(c.text)
	for _, command := range source.Commands {
		if text := strings.TrimSpace(command.Text); text != "%%" && !strings.HasPrefix(text, "%test") {
			return "", "", 0, fmt.Errorf("line %d: %q is a kernel or shell command, which a lesson cannot have", c.line+command.Line-1, text)
		}
	}
	if decls, body, bodyLine, err = source.CutMain(); err != nil {
		return "", "", 0, fmt.Errorf("the cell's declarations do not parse: its %w", err)
	}
	return decls, body, c.line + bodyLine - 1, nil
}
