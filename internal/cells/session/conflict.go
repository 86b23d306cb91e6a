package session

import (
	"context"
	"errors"
	"fmt"
	"go/token"
	"slices"
	"strings"

	"logbook/internal/cells"
)

// conflictHint returns the command that forgets the remembered declarations which no longer compile,
// or "" if there are none.
//
// The compiler stops after ten errors, and forgetting a declaration breaks those that use it. So
// this builds the cell without them until nothing remembered fails, which also proves the command.
func (s *Session) conflictHint(ctx context.Context, a *attempt, problems []problem) string {
	var keys, names []string
	memory, left := s.memory, problems
	for {
		broken := a.brokenDeclarations(left)
		if broken == nil {
			break
		}

		for _, d := range broken {
			names = append(names, fmt.Sprintf("%s (cell [%d])", displayName(d), s.counts[d.Cell]))
			for _, key := range d.Keys {
				memory, _ = memory.Without(key)
				keys = append(keys, key)
			}
		}
		left = a.retry(ctx, memory)
	}
	if keys == nil {
		return ""
	}

	hint := "the kernel remembers declarations that no longer compile: " + strings.Join(names, ", ") +
		". To forget them, run this in a new cell:\n    %rm " + strings.Join(keys, " ") + "\n"

	isNew := func(p problem) bool {
		return !slices.ContainsFunc(problems, func(old problem) bool { return old.message == p.message })
	}
	if slices.ContainsFunc(left, isNew) && slices.ContainsFunc(keys, a.uses) {
		return hint + "This cell uses some of them, so add their corrected versions to it, and run it again."
	}
	return hint + "Then run this cell again, and correct and run their cells."
}

// brokenDeclarations returns the declarations of other cells that have problems.
func (a *attempt) brokenDeclarations(problems []problem) (list []*cells.Declaration) {
	for _, p := range problems {
		hasKey := func(d *cells.Declaration) bool { return d.Keys[0] == p.from.Keys[0] }
		if p.from != nil && !a.owns(p) && !slices.ContainsFunc(list, hasKey) {
			list = append(list, p.from)
		}
	}
	return list
}

// retry builds the cell with another memory, and returns the compiler's errors.
func (a *attempt) retry(ctx context.Context, m cells.Memory) []problem {
	m, _ = m.With(a.syntax, a.run) // only the cell decides whether it is refused
	_, err := a.builder.build(ctx, m.Program(a.syntax, a.run.Number))
	if failure, ok := errors.AsType[*buildError](err); ok {
		return failure.problems()
	}
	return nil
}

// mayNeed reports whether the cell has a name that another cell declares, or one of its fields.
func (a *attempt) mayNeed(other *attempt) bool {
	return slices.ContainsFunc(other.syntax.Declarations(0), func(d *cells.Declaration) bool {
		for name := range d.Uses {
			if d.Kind == token.TYPE && a.uses("~"+name) {
				return true
			}
		}
		return slices.ContainsFunc(d.Keys, a.uses)
	})
}

// uses reports whether the cell has the name of a key.
func (a *attempt) uses(key string) bool {
	if _, method, ok := strings.Cut(key, "~"); ok {
		key = "." + method
	}
	return cells.Uses(a.syntax.File)[key]
}
