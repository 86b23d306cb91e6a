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
	uses, needs := map[string]map[string]bool{}, cells.Needs(all)
	for _, d := range all {
		if d.RunsAtStart() {
			uses[d.Keys[0]] = needs(d.Uses)
		}
	}
	return uses
}

// share reports whether two sets have a name in common that counts.
func share(a, b map[string]bool, counts func(name string) bool) bool {
	for name := range a {
		if b[name] && counts(name) {
			return true
		}
	}
	return false
}

// sharesVariable reports whether two sets of names have one of some declarations' variables in
// common. Code that runs at the start may fill such a variable, as with the cases of a check.
func sharesVariable(a, b map[string]bool, among map[string]*Declaration) bool {
	return share(a, b, func(name string) bool { return among[name] != nil && among[name].Kind == token.VAR })
}

// hasAnswer reports whether one of some names is that of an answer.
func (a *Assignment) hasAnswer(uses map[string]bool) bool {
	return share(a.answers, uses, func(string) bool { return true })
}

// aliased returns the type for which d is an alias, or "".
func aliased(d *cells.Declaration) string {
	if spec, ok := d.Node.(*ast.TypeSpec); ok && spec.Assign.IsValid() {
		return cells.TypeName(spec.Type)
	}
	return ""
}
