package expect

import (
	"slices"
	"strings"
)

// JupyterLab starts a new piece of a stream after any other output, and applies \r and \b within
// each piece. So a saved progress line holds earlier states, and nothing marks where the cursor
// went back.

// Pieces is a saved line that other output interrupted.
type Pieces struct {
	Line  string
	Parts []string // only the last can be empty
}

// pieces returns the interrupted lines of a stream, except those that still have their \r or \b.
func (c Cell) pieces(stream string) (lines []Pieces) {
	parts := []string{""}
	endLine := func() {
		line := strings.Join(parts, "")
		if len(parts) > 1 && !strings.ContainsAny(line, "\r\b") {
			lines = append(lines, Pieces{Line: line, Parts: slices.Clone(parts)})
		}
		parts = append(parts[:0], "")
	}

	for i, o := range c.Outputs {
		if o.Name != stream {
			continue
		}
		if parts[len(parts)-1] != "" && c.Outputs[i-1].Name != stream {
			parts = append(parts, "")
		}
		for line := range strings.Lines(string(o.Text)) {
			text, ended := strings.CutSuffix(line, "\n")
			parts[len(parts)-1] += text
			if ended {
				endLine()
			}
		}
	}
	endLine()
	return lines
}

// redrawnLines returns the final state of each redrawn line of a stream.
func redrawnLines(stream string) (lines []string) {
	for raw := range strings.SplitSeq(stream, "\n") {
		if strings.ContainsAny(strings.Trim(raw, "\r"), "\r\b") {
			lines = append(lines, render(raw))
		}
	}
	return lines
}

// endsAs reports whether the last pieces of a saved line are the whole of a final state.
func (p Pieces) endsAs(state string) bool {
	isDigit := func(b byte) bool { return '0' <= b && b <= '9' }

	tail := ""
	for _, part := range slices.Backward(p.Parts) {
		if part != "" && tail != "" && isDigit(part[len(part)-1]) && isDigit(tail[0]) {
			return false // or the counts 1 and 2 would pass for 12
		}
		tail = part + tail
		if tail != "" && sameLine(strings.TrimRight(tail, " "), strings.TrimRight(state, " ")) {
			return true
		}
	}
	return false
}

// A matcher reports whether a line that a cell printed agrees with a stored one.
type matcher func(stored, line string) bool

// lineMatcher returns the matcher for the lines of the stored output o and those of got.
func (o Output) lineMatcher(got Output) matcher {
	interrupted := map[string][]Pieces{}
	for _, p := range o.Pieces {
		interrupted[p.Line] = append(interrupted[p.Line], p)
	}
	isRedrawn := map[string]bool{}
	for _, line := range got.redrawn {
		isRedrawn[line] = true
	}

	return func(stored, line string) bool {
		switch {
		case !isRedrawn[line]:
			return sameLine(stored, line)
		case interrupted[stored] == nil: // spaces may have erased an earlier state
			return sameLine(strings.TrimRight(stored, " "), strings.TrimRight(line, " "))
		}

		return slices.ContainsFunc(interrupted[stored], func(p Pieces) bool {
			patternSpansPieces := strings.Join(p.Parts, "") != stored
			return p.endsAs(line) || (patternSpansPieces && sameLine(stored, line))
		})
	}
}

// liftDisplays moves each display that was printed within a line to the start of that line,
// since in a notebook it does not end the line.
func liftDisplays(stdout string, displays []string) string {
	var done strings.Builder
	for _, text := range displays {
		at := displayIndex(stdout, text)
		if at < 0 {
			continue
		}
		start := strings.LastIndex(stdout[:at], "\n") + 1
		done.WriteString(stdout[:start] + text + "\n")
		stdout = stdout[start:at] + stdout[at+len(text)+1:]
	}
	return done.String() + stdout
}
