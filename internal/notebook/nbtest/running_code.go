package nbtest

import (
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
)

// runningCode returns the shell commands and the Go code that the cell's test may execute, without
// comments. It includes the declarations of other cells.
func (s *step) runningCode() string {
	parts := slices.Clone(s.scripts)
	if p := s.program; p != nil {
		if p.Main != nil && !p.isTest {
			parts = append(parts, p.Main.Text)
		}

		uses := p.reach(cells.MayNeed)
		for _, d := range p.Declarations {
			if cells.MayNeed(uses, d) || p.starts(d) {
				parts = append(parts, d.Text)
			}
		}
	}

	var code strings.Builder
	for _, part := range parts {
		code.WriteString(joinLines(expect.Code(part)) + "\n")
	}
	return code.String()
}

// commandText returns the cell's lines that start with %, such as %env and %cd.
func (s *step) commandText() (text string) {
	for _, c := range cells.Split(s.text).Commands {
		if c.Text[0] == '%' {
			text += c.Text + "\n"
		}
	}
	return text
}

// joinLines joins each line of a shell command that ends with a backslash to the next.
func joinLines(script string) string { return strings.ReplaceAll(script, "\\\n", " ") }
