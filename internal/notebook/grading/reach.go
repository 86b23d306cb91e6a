package grading

import (
	"go/ast"
	"go/token"
	"maps"
	"slices"

	"logbook/internal/notebook/cells"
)

// separate returns a declaration for each key, as [cells.Reach] takes them. So of a block of
// constants, only the names that are needed count.
func separate(versions map[string]*Declaration) (list []*cells.Declaration) {
	for _, key := range slices.Sorted(maps.Keys(versions)) {
		d := *versions[key].Declaration
		d.Keys, d.Names = []string{key}, []string{key}
		list = append(list, &d)
	}
	return list
}

// startupUses returns what each declaration that runs at the start may need, by its key.
func startupUses(all []*cells.Declaration) map[string]map[string]bool {
	uses := map[string]map[string]bool{}
	for _, d := range all {
		if d.RunsAtStart() {
			uses[d.Keys[0]] = cells.Reach(d.Uses, all, cells.MayNeed)
		}
	}
	return uses
}

// sharesVariable reports whether two sets of names have one of some declarations' variables in
// common. Code that runs at the start may fill such a variable, as with the cases of a check.
func sharesVariable(a, b map[string]bool, among map[string]*Declaration) bool {
	for name := range a {
		if d := among[name]; b[name] && d != nil && d.Kind == token.VAR {
			return true
		}
	}
	return false
}

// hasAnswer reports whether one of some names is that of an answer.
func (a *Assignment) hasAnswer(uses map[string]bool) bool {
	for key := range a.answers {
		if uses[key] {
			return true
		}
	}
	return false
}

// aliased returns the type for which d is an alias, or "".
func aliased(d *cells.Declaration) string {
	if spec, ok := d.Node.(*ast.TypeSpec); ok && spec.Assign.IsValid() {
		return cells.TypeName(spec.Type)
	}
	return ""
}
