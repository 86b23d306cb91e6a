package grading

import (
	"errors"
	"fmt"
	"go/token"
	"maps"
	"slices"
)

// A check that needs an earlier exercise fails in the handout, even if its own answer was left in.
// So running the checks cannot find that answer, and this file looks at the code.

// findGiveaways returns an error for each function that students get, but that may be an answer.
func (a *Assignment) findGiveaways() error {
	seen := map[string]bool{} // what the earlier checks use

	var errs []error
	for _, k := range a.checks {
		if k.isHidden || !k.isCertain {
			continue
		}
		tasks := a.tasksOf(k)
		hasOwnTask := slices.ContainsFunc(tasks, func(key string) bool { return !seen[key] })
		for _, key := range tasks {
			seen[key] = true
		}

		for _, key := range slices.Sorted(maps.Keys(k.needs)) {
			d := k.needs[key]
			if seen[key] || d.Kind != token.FUNC || d.IsInit() || k.isPartOfCheck(d) {
				continue
			}
			seen[key] = true

			isUsed := func(task string) bool { return d.Uses[task] || a.handout.last[task].IsSelectedIn(d.Uses) }
			switch {
			case a.solutions.has(key, d):
				errs = append(errs, fmt.Errorf("%s: cell %d has %s as a cell tagged %q has it, so "+
					"students would get that answer; give them a stub that panics with lab.YourTurn. "+
					"If it is no answer, remove it from the tagged cell", a.path, d.Cell, d.Name(), SolutionTag))
			case !hasOwnTask && slices.ContainsFunc(a.tasks, isUsed):
				errs = append(errs, fmt.Errorf("%s: %s tests %s, which students would get complete; "+
					"give them a stub that panics with lab.YourTurn. If it is no answer, move it to the "+
					"check's cell", a.path, k, d.Name()))
			}
		}
	}
	return errors.Join(errs...)
}

// isPartOfCheck reports whether d is declared beside the check's statement or its function.
func (k *check) isPartOfCheck(d *Declaration) bool {
	return d.Cell == k.cell.number || slices.ContainsFunc(k.graded, func(name string) bool {
		return k.needs[name] != nil && k.needs[name].Cell == d.Cell
	})
}
