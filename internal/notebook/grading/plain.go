package grading

import (
	"cmp"
	"fmt"
	"go/token"
	"maps"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest"
)

// A check's program differs from the one that "Run all" would build: it leaves out unrelated code,
// prefers what the student wrote to a stub, and protects the teacher's declarations. If any of that
// applies to a submission, its plain programs run too, and a mark needs both verdicts.

// plainPrograms returns no programs if none differs. Or else it returns all, since a check may need
// the files of an earlier one.
func (s *submission) plainPrograms(exercises []*exercise) (map[*check]*program, map[*exercise]difference) {
	programs, differences := map[*check]*program{}, map[*exercise]difference{}
	for _, x := range exercises {
		for _, k := range x.checks {
			programs[k] = s.newPlainProgram(k, s.placeOf(x.checks[0]))
		}
		if diff := s.differenceIn(x, programs); diff.names != nil {
			differences[x] = diff
		}
	}
	if len(differences) == 0 {
		return nil, nil
	}
	return programs, differences
}

// newPlainProgram returns the program of a check as the student's notebook would have it. Only the
// checks' own code is the teacher's.
func (s *submission) newPlainProgram(k *check, place int) *program {
	a := *s.Assignment
	a.answers = maps.Clone(a.answers)
	for key, d := range k.needs {
		isCheck := slices.ContainsFunc(a.checks, func(k *check) bool { return k.isPartOfCheck(d) })
		if s.remover(key, place) != nil || (s.hasEdited(key) && (!isCheck || d.Kind == token.TYPE)) {
			a.answers[key] = true
		}
	}

	p := newProgram(a.newExcerpt(k.cell, k.scope, k.statements...), s)
	p.place = place
	return p
}

func (p *program) isPlain() bool { return p.place > 0 }

// placeOf returns the student's last cell that has a check or one of its answers, since the kernel
// grades an answer in a new cell too. A check that the student lacks comes after all cells.
func (s *submission) placeOf(k *check) int {
	place := len(s.cells) + 1
	for _, c := range s.cells {
		hasCheck := c.main != nil && strings.Contains(nbtest.Tokens(c.main.Code), k.inputs[len(k.inputs)-1])
		if hasCheck || (c.declares(k.answers) && place < c.number) {
			place = c.number
		}
	}
	return place
}

// remover returns the cell whose %rm or %reset keeps a declaration from the cell at place, or nil.
func (s *submission) remover(key string, place int) (found *Cell) {
	kind, _, _ := strings.Cut(key, "~")
	isMeant := func(word string) bool {
		return word == key || word == displayName(key) || (word == kind && (kind == "init" || kind == "_"))
	}
	removes := func(c cells.Command) bool {
		name, args := c.Magic()
		return (name == "reset" && len(args) == 0) ||
			((name == "rm" || name == "remove") && slices.ContainsFunc(args, isMeant))
	}

	for _, c := range slices.Backward(s.cells[:min(place, len(s.cells))]) {
		if slices.ContainsFunc(s.own.versions[key], func(d *Declaration) bool { return d.Cell == c.number }) {
			return found
		}
		if slices.ContainsFunc(c.commands, removes) {
			found = c
		}
	}
	return nil
}

// isInPlainRun reports whether a student's declaration matters to the kernel although no answer
// needs it: it runs at the start, or its errors would keep an answer's cell from compiling.
func (p *program) isInPlainRun(d *Declaration) bool {
	s := p.student
	if d.RunsAtStart() {
		return d.Cell <= p.place
	}
	return !s.handout.has(d.Keys[0], d) && d.Cell <= len(s.cells) && s.cells[d.Cell-1].declares(p.answers)
}

// A difference is how the plain programs of an exercise differ from its others.
type difference struct {
	names    []string // of the declarations that are not the same in both
	onlyAdds bool     // the plain ones have more code, which leaves the checks' variables alone
	removes  bool     // they lack code because of %rm or %reset
}

func (s *submission) differenceIn(x *exercise, programs map[*check]*program) difference {
	diff := difference{onlyAdds: true}
	for _, k := range x.checks {
		p, plain := newProgram(k.excerpt, s), programs[k]
		p.takeAll()
		plain.takeAll()

		all := maps.Clone(p.needs)
		maps.Copy(all, p.taken)
		maps.Copy(all, plain.taken)
		for key, d := range all {
			if c := s.remover(key, plain.place); c != nil {
				diff.names = append(diff.names, fmt.Sprint("the removal in cell ", c.number))
				diff.onlyAdds, diff.removes = false, true
				continue
			}
			isReplaced := p.needs[key] != plain.needs[key]
			isUnused := plain.taken[key] == nil && p.needs[key] == nil && !d.RunsAtStart()
			if (p.taken[key] == plain.taken[key] && !isReplaced) || isUnused {
				continue
			}
			diff.names = append(diff.names, d.describe(key))

			uses := cells.Reach(d.Uses, separate(all), cells.MayNeed)
			if isReplaced || p.taken[key] != nil || (d.RunsAtStart() && sharesVariable(uses, uses, p.needs)) {
				diff.onlyAdds = false
			}
		}
		if len(plain.errors) > len(p.errors) {
			diff.names = append(diff.names, "code with a syntax error")
		}
	}
	diff.names = slices.Compact(slices.Sorted(slices.Values(diff.names)))
	return diff
}

// reconcile returns an exercise's mark, given the trials of its plain programs too, and a note.
func (s *submission) reconcile(x *exercise, m Mark, diff difference, plain map[*check]trial) (Mark, string) {
	other := mark(x, s, plain)
	names := nbtest.Shorten(strings.Join(diff.names, ", "))
	lacksVerdict := func(k *check) bool {
		t, isTried := plain[k]
		return isTried && t.verdicts == 0
	}
	crashes := func(k *check) bool { return lacksVerdict(k) && plain[k].isBuilt && other.Reason != m.Reason }

	switch {
	case diff.names == nil || (other.Status == m.Status && !slices.ContainsFunc(x.checks, crashes)):
		return m, ""
	case !diff.removes && slices.ContainsFunc(x.checks, lacksVerdict):
		return m, fmt.Sprintf("Run All gives no verdict on %s (%s)", x.name, nbtest.Shorten(other.Reason))
	case m.Status != Passed && (other.Status != Passed || diff.onlyAdds):
		return other, ""
	}
	return Mark{x.name, Unclear, cmp.Or(m.Reason, other.Reason)},
		fmt.Sprintf("%s: %s by itself, but %s in Run All; look at %s", x.name, m.Status, other.Status, names)
}
