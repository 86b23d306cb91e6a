package nbtest

import (
	"go/token"
	"maps"
	"slices"
)

// A history holds what GoNB loses when it composes a program from the cells so far, and what
// Logbook's kernel puts back.
type history struct {
	Variables []string          // their ids, in the order of their initialization
	Imports   []Import          // those that cells have declared
	Receivers map[string]string // the type of each method, by its key
}

// id identifies the declaration of a variable from one program to the next.
func (d *declaration) id() string {
	if d.names != nil {
		return d.names[0]
	}
	return d.keys[0]
}

// with returns the history after a cell, or an error if the cell would displace a method of another
// type. It takes the cell's imports and declarations, and then those of GoNB's program for the
// cell, which tell what %rm has removed.
func (h history) with(ownImports []Import, own []*declaration, imports []Import, all []*declaration) (history, error) {
	next := history{Variables: h.orderVariables(own, all), Receivers: map[string]string{}}

	next.Imports = slices.Clone(h.Imports)
	if !slices.ContainsFunc(imports, Import.isBlank) {
		next.Imports = slices.DeleteFunc(next.Imports, Import.isBlank)
	}
	for _, i := range ownImports {
		if !slices.Contains(next.Imports, i) {
			next.Imports = append(next.Imports, i)
		}
	}

	for _, d := range all {
		if d.receiver != "" {
			next.Receivers[d.keys[0]] = d.receiver
		}
	}
	for _, key := range slices.Sorted(maps.Keys(next.Receivers)) {
		old := h.Receivers[key]
		declaresOld := func(d *declaration) bool { return d.kind == token.TYPE && d.keys[0] == old }
		if old != next.Receivers[key] && slices.ContainsFunc(all, declaresOld) {
			return h, errSharedMethod(key, old, next.Receivers[key])
		}
	}
	return next, nil
}

// orderVariables puts a cell's variables after the others, in the order of the cell. If none of
// them is new, as when a cell runs again, they take the places that they had.
func (h history) orderVariables(own, all []*declaration) []string {
	ownIDs := variableIDs(own)
	allIDs := variableIDs(all)
	order := slices.DeleteFunc(slices.Clone(h.Variables), func(id string) bool { return !slices.Contains(allIDs, id) })

	var places []int
	for i, id := range order {
		if slices.Contains(ownIDs, id) {
			places = append(places, i)
		}
	}
	if len(places) < len(ownIDs) {
		others := slices.DeleteFunc(order, func(id string) bool { return slices.Contains(ownIDs, id) })
		return append(others, ownIDs...)
	}

	for i, place := range places {
		order[place] = ownIDs[i]
	}
	return order
}

func variableIDs(declarations []*declaration) (ids []string) {
	for _, d := range declarations {
		if d.kind == token.VAR {
			ids = append(ids, d.id())
		}
	}
	return ids
}

// place returns the position of a variable in the order of initialization, or -1 for a declaration
// that has none.
func (h history) place(d *declaration) int {
	if d.kind != token.VAR {
		return -1
	}
	return slices.Index(h.Variables, d.id())
}

// blankImports returns the imports for their side effects, of which GoNB keeps only the last.
func (h history) blankImports() []Import {
	return slices.DeleteFunc(slices.Clone(h.Imports), func(i Import) bool { return !i.isBlank() })
}

func (i Import) isBlank() bool { return i.Name == "_" }
