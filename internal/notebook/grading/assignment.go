package grading

import (
	"errors"
	"fmt"
	"go/token"
	"maps"
	"slices"
	"strings"

	"logbook/internal/notebook/ipynb"
)

// An Assignment is what a teacher's notebook asks of students.
type Assignment struct {
	path      string
	cells     []*Cell
	handout   *scope
	solutions *scope

	answers map[string]bool // the keys of the declarations that come from the student
	tasks   []string        // those among them that a student must change, in their order
	shared  map[string]bool // the names that stubs and solutions mention

	checks  []*check
	prepare map[*Cell]*excerpt // the cells whose statements use no answer, and so run as they are
}

// Load reads a teacher's notebook. It runs nothing.
func Load(path string) (*Assignment, error) {
	n, err := ipynb.Read(path)
	if err != nil {
		return nil, err
	}

	a := &Assignment{path: path, cells: ReadCells(n), prepare: map[*Cell]*excerpt{}}
	a.handout = newScope(a.cells, (*Cell).isHandedOut)
	a.solutions = newScope(a.cells, func(c *Cell) bool { return c.isSolution })
	a.findAnswers()
	if err := a.findChecks(); err != nil {
		return nil, err
	}
	return a, a.findGiveaways()
}

func (a *Assignment) findAnswers() {
	a.answers, a.shared = map[string]bool{}, map[string]bool{}
	for _, d := range a.solutions.last {
		maps.Copy(a.shared, d.Uses)
	}

	for _, key := range a.handout.keys {
		given, solution := a.handout.versions[key], a.solutions.last[key]
		isTask := slices.ContainsFunc(given, func(d *Declaration) bool {
			return d.IsStub() || (solution != nil && solution.tokens != d.tokens)
		})
		if !isTask {
			continue
		}

		a.tasks = append(a.tasks, key)
		a.answers[key] = true
		d := a.handout.last[key]
		maps.Copy(a.shared, d.Uses)
		if d.Receiver != "" {
			a.answers[d.Receiver] = true // the student may need other fields than the teacher
		}
	}
}

func (a *Assignment) findChecks() error {
	var errs []error
	var repeated []*check // in solution cells
	byKey := map[string]*check{}
	for i, c := range a.cells {
		if c.main == nil {
			continue
		}
		s := newScope(a.cells[:i+1], func(c *Cell) bool { return c.isHidden || !c.isSolution })
		checks := a.checksOf(c, s)
		if c.isSolution && !c.isHidden {
			repeated = append(repeated, checks...)
			continue
		}

		if e := a.newExcerpt(c, s, c.statements()...); checks == nil && len(e.answers) == 0 {
			a.prepare[c] = e
		}
		for _, k := range checks {
			if same := byKey[k.key]; same != nil {
				same.isHidden = same.isHidden && k.isHidden
				continue
			}
			a.checks, byKey[k.key] = append(a.checks, k), k
			errs = append(errs, a.checkAnswers(k))
		}
	}

	for _, k := range repeated {
		if k.isCertain && byKey[k.key] == nil {
			errs = append(errs, fmt.Errorf("%s: %s is only in a cell tagged %q, so students would not "+
				"get this exercise; put the check in a cell without that tag, or in one tagged %q",
				a.path, k, SolutionTag, HiddenTag))
		}
	}
	return errors.Join(errs...)
}

// checkAnswers returns an error if a check leaves students nothing to do, or is theirs to write.
func (a *Assignment) checkAnswers(k *check) error {
	for _, name := range k.graded {
		if a.answers[name] && !slices.ContainsFunc(a.handout.versions[name], (*Declaration).IsStub) {
			return fmt.Errorf("%s: a cell tagged %q changes the check %s, so students could too; "+
				"remove it from that cell", a.path, SolutionTag, name)
		}
	}
	if len(a.tasksOf(k)) == 0 {
		return fmt.Errorf("%s: %s uses no stub, and nothing that a cell tagged %q replaces, so "+
			"students would get its answer; give them a stub that panics with lab.YourTurn, and tag "+
			"only the cell with the answer. If it is an example, call the check without lab.Grade",
			a.path, k, SolutionTag)
	}
	return nil
}

// tasksOf returns the tasks that a check uses, in their order.
func (a *Assignment) tasksOf(k *check) (tasks []string) {
	for _, key := range a.tasks {
		d := k.scope.last[key]
		if d == nil {
			continue
		}

		// A check that names none of a type's methods calls them through an interface.
		isUsedMethod := func(key string) bool { return k.answers[key] && k.scope.last[key].Receiver == d.Receiver }
		if k.answers[key] || (k.answers[d.Receiver] && !slices.ContainsFunc(k.scope.keys, isUsedMethod)) {
			tasks = append(tasks, key)
		}
	}
	return tasks
}

// An exercise is a check that students see, if there is one, and the hidden ones for its answers.
type exercise struct {
	name   string
	tasks  []string // those that no earlier exercise has, if there are any
	checks []*check
}

// group divides checks into exercises.
func (a *Assignment) group(checks []*check) (exercises []*exercise) {
	taken := map[string]bool{}
	names := map[string]int{}
	hidden := slices.DeleteFunc(slices.Clone(checks), func(k *check) bool { return !k.isHidden })
	visible := slices.DeleteFunc(slices.Clone(checks), func(k *check) bool { return k.isHidden })
	for _, k := range slices.Concat(visible, hidden) {
		if e := a.exerciseOf(k, exercises); e != nil && k.isHidden {
			e.checks = append(e.checks, k)
			continue
		}

		tasks := a.tasksOf(k)
		e := &exercise{tasks: tasks[len(tasks)-1:], checks: []*check{k}}
		if own := slices.DeleteFunc(slices.Clone(tasks), func(key string) bool { return taken[key] }); len(own) > 0 {
			e.tasks = own
		}
		for _, key := range e.tasks {
			taken[key] = true
		}

		e.name = a.nameOf(e.tasks)
		names[e.name]++
		if n := names[e.name]; n > 1 {
			e.name += fmt.Sprint("#", n)
		}
		exercises = append(exercises, e)
	}

	slices.SortStableFunc(exercises, func(a, b *exercise) int {
		return a.checks[0].cell.number - b.checks[0].cell.number
	})
	return exercises
}

// exerciseOf returns the exercise for the last task of a hidden check, or nil. Of several, it
// prefers the nearest one above the check.
func (a *Assignment) exerciseOf(hidden *check, exercises []*exercise) (found *exercise) {
	tasks := a.tasksOf(hidden)
	for _, e := range exercises {
		isAbove := e.checks[0].cell.number <= hidden.cell.number
		if slices.Contains(e.tasks, tasks[len(tasks)-1]) && (found == nil || isAbove) {
			found = e
		}
	}
	return found
}

// nameOf joins the names of some tasks. It leaves out types, unless there is nothing else.
func (a *Assignment) nameOf(tasks []string) string {
	isType := func(key string) bool { return a.handout.last[key].Kind == token.TYPE }
	if others := slices.DeleteFunc(slices.Clone(tasks), isType); len(others) > 0 {
		tasks = others
	}
	return strings.ReplaceAll(strings.Join(tasks, "+"), "~", ".")
}
