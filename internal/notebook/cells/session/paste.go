package session

import (
	"strings"

	"logbook/internal/notebook/cells"
)

// restoreExercise returns the text of a cell in which the user has pasted an answer over a whole
// exercise, with the exercise's grader put back. For any other cell it returns "".
func (s *Session) restoreExercise(c Cell) string {
	var originals []string
	if s.ahead.lessons != nil {
		for _, l := range s.ahead.lessons() {
			for _, other := range l.cells {
				if other.ID == c.ID {
					originals = append(originals, other.Text)
				}
			}
		}
	}

	if r := s.runs[c.ID]; r != nil && r.record != nil {
		// A grader that the user has deleted, and nothing else, must not come back.
		if strings.HasPrefix(strings.TrimSpace(r.compiled), strings.TrimSpace(c.Text)) {
			return ""
		}
		originals = append(originals, r.compiled)
	}
	if originals == nil {
		return ""
	}

	pasted, err := cells.Split(c.Text).Parse()
	if err != nil {
		return ""
	}
	for _, original := range originals {
		exercise, err := cells.Split(original).Parse()
		if err != nil {
			continue
		}
		if text, ok := pasted.PastedOver(exercise); ok {
			return text
		}
	}
	return ""
}
