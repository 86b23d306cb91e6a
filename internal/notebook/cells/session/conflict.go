package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// conflictHint returns the advice for problems in the declarations of other cells.
func (s *Session) conflictHint(ctx context.Context, a *attempt, problems []problem) string {
	if s.view.isPlaced {
		if hint := s.brokenAboveHint(ctx, a); hint != "" {
			return hint
		}
	}

	// The compiler stops after ten errors, and forgetting a declaration breaks those that use it. So
	// this builds the cell without them until nothing else fails, which also proves the command.
	var keys, names []string
	memory := s.view.memory
	for broken := a.brokenDeclarations(problems); broken != nil; {
		for _, d := range broken {
			names = append(names, s.nameAndCell(d))
			for _, key := range d.Keys {
				memory = memory.Then(cells.Removal(key))
				keys = append(keys, key)
			}
		}
		broken = a.brokenDeclarations(a.retry(ctx, memory))
	}

	hint := "this cell breaks declarations of other cells: " + strings.Join(names, ", ") + ". "
	command := "\n    %rm " + strings.Join(keys, " ")
	if s.view.isPlaced {
		return hint + "Make the change in the cells above, or forget them by starting this cell with:" + command
	}
	return hint + "To forget them, run this in a new cell:" + command +
		"\nThen run this cell again, and correct and run their cells."
}

// brokenAboveHint names the declarations above that do not compile even without the cell, as after an
// edit of a cell that they use. It returns "" if there are none.
func (s *Session) brokenAboveHint(ctx context.Context, a *attempt) string {
	x, _ := cells.Split("").Parse()
	empty := &attempt{builder: a.builder, syntax: x, record: &cells.Record{Run: a.record.Run}}

	var names []string
	for _, d := range empty.brokenDeclarations(empty.retry(ctx, s.view.memory)) {
		names = append(names, s.nameAndCell(d))
	}
	if names == nil {
		return ""
	}
	return "these declarations above no longer compile: " + strings.Join(names, ", ") +
		". Correct their cells and run them, or delete those cells."
}

func (s *Session) nameAndCell(d *cells.Declaration) string {
	return fmt.Sprintf("%s (cell [%d])", d.DisplayName(), s.builds[d.Cell].count)
}

func (a *attempt) isInOtherCell(p problem) bool { return p.from != nil && !a.owns(p) }

// brokenDeclarations returns the declarations of other cells that have problems.
func (a *attempt) brokenDeclarations(problems []problem) (list []*cells.Declaration) {
	for _, p := range problems {
		hasKey := func(d *cells.Declaration) bool { return d.Keys[0] == p.from.Keys[0] }
		if a.isInOtherCell(p) && !slices.ContainsFunc(list, hasKey) {
			list = append(list, p.from)
		}
	}
	return list
}

// retry builds the cell with another memory, and returns the compiler's errors.
func (a *attempt) retry(ctx context.Context, m cells.Memory) []problem {
	_, err := a.builder.build(ctx, a.program(m))
	if failure, ok := errors.AsType[*buildError](err); ok {
		return failure.problems()
	}
	return nil
}
