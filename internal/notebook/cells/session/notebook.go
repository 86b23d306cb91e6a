package session

import (
	"fmt"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// A Cell is a code cell of the notebook.
type Cell struct {
	ID   string // Jupyter's; empty if the client sends none, and then every run is a new cell
	Text string // empty for a cell in another language, such as %%bash
}

// A run is what the session keeps of a cell that has run.
type run struct {
	Cell      // as it last ran
	count int // the number that the notebook shows beside it

	resets   bool            // it ran %reset
	removals []*cells.Record // the %rm commands that it ran, after any %reset

	record   *cells.Record // of the last text that compiled; nil if none has
	compiled string        // that text
}

// A shownCell is a cell as it is on the screen.
type shownCell struct {
	Cell
	syntax *cells.Syntax // nil until parse is called
	own    []*cells.Declaration
}

// parse reads as much of the cell as it can.
func (c *shownCell) parse() {
	if c.syntax == nil {
		c.syntax, _ = cells.Split(c.Text).ParsePartly()
		isMain := func(d *cells.Declaration) bool { return d.Keys[0] == "main" }
		c.own = slices.DeleteFunc(c.syntax.Declarations(0), isMain)
	}
}

// SetNotebook takes the notebook's code cells as they are on the screen, in order.
func (s *Session) SetNotebook(list []Cell) {
	known := map[Cell]*shownCell{}
	for _, c := range s.notebook {
		known[c.Cell] = c
	}

	s.notebook = nil
	for _, c := range list {
		// JupyterLab does not send a blank cell when the user runs it.
		if strings.TrimSpace(c.Text) == "" {
			continue
		}
		if known[c] == nil {
			known[c] = &shownCell{Cell: c}
		}
		s.notebook = append(s.notebook, known[c])
	}
}

// A view is where a cell that runs stands among the others.
type view struct {
	// isPlaced is false if the client has not said where the cell is. Then every other cell that has
	// run counts as above it.
	isPlaced     bool
	above, below []*shownCell
	memory       cells.Memory // what the cell runs with
}

// viewOf returns the view of a cell that is about to run.
func (s *Session) viewOf(c Cell) view {
	at := slices.IndexFunc(s.notebook, func(shown *shownCell) bool { return shown.ID == c.ID })
	if at < 0 {
		v := view{memory: s.history}
		for _, r := range s.runs {
			if r.record != nil && r.ID != c.ID {
				v.above = append(v.above, &shownCell{Cell: r.Cell})
			}
		}
		slices.SortFunc(v.above, func(a, b *shownCell) int {
			return s.runs[a.ID].record.Number - s.runs[b.ID].record.Number
		})
		return v
	}

	s.notebook[at] = &shownCell{Cell: c}
	above := s.notebook[:at]
	return view{isPlaced: true, above: above, below: s.notebook[at+1:], memory: s.memoryOf(above)}
}

// memoryOf returns what some cells declared when they last ran.
func (s *Session) memoryOf(list []*shownCell) cells.Memory {
	var records []*cells.Record
	for _, c := range list {
		r := s.runs[c.ID]
		if r == nil {
			continue
		}

		if r.resets {
			records = nil
		}
		records = append(records, r.removals...)
		if r.record != nil {
			records = append(records, r.record)
		}
	}
	return cells.Memory{}.Then(records...)
}

// title returns the name of a cell in a sentence: its number if it has run, or else a line that the
// user can search for. That is the first of d, or if d is nil, of the cell.
func (s *Session) title(c *shownCell, d *cells.Declaration) string {
	if r := s.runs[c.ID]; r != nil {
		return fmt.Sprintf("cell [%d]", r.count)
	}

	line, _, _ := strings.Cut(strings.TrimSpace(c.Text), "\n")
	if d != nil && d.Line > 0 {
		line = strings.TrimSpace(c.syntax.Lines[d.Line-1])
	}
	return fmt.Sprintf("the cell with `%.50s`", strings.TrimSuffix(line, " {"))
}
