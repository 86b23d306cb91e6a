package cells

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// setGraders gives each function of a cell the statements that grade it: the cell's own, if they
// name it and call lab.Grade or lab.Exercise, or else those of the function that it replaces. A cell
// without statements runs these, so an answer in a new cell gets its verdict.
func (m Memory) setGraders(own []*Declaration, main *Declaration) {
	grades := main != nil && (main.Uses["lab.Grade"] || main.Uses["lab.Exercise"])
	for _, d := range own {
		if d.Kind != token.FUNC || d.Names == nil {
			continue
		}
		if grades && main.Uses[d.Names[0]] {
			d.grader = main
			continue
		}

		// Statements that the reader has deleted from this very cell must not come back.
		for _, old := range m.declarations {
			if old.grader != nil && old.grader.origin != d.origin && old.Keys[0] == d.Keys[0] &&
				slices.Equal(signature(old), signature(d)) {
				d.grader = old.grader
			}
		}
	}
}

// signature returns the types of a function's parameters, an empty string, and those of its results.
func signature(function *Declaration) (list []string) {
	f := function.Node.(*ast.FuncDecl).Type
	for _, fields := range []*ast.FieldList{f.Params, f.Results} {
		if fields == nil {
			continue
		}
		for _, field := range fields.List {
			name := types.ExprString(field.Type)
			list = append(list, slices.Repeat([]string{name}, max(1, len(field.Names)))...)
		}
		list = append(list, "")
	}
	return list
}

// graderOf returns the statements that grade a function of the cell, or nil. They must not need a
// declaration that %rm has removed since.
func (m Memory) graderOf(cell int) *Declaration {
	for _, d := range m.declarations {
		if d.Cell == cell && d.grader != nil && !slices.ContainsFunc(d.grader.needs, m.lacks) {
			return d.grader
		}
	}
	return nil
}

func isGraded(d *Declaration) bool { return d.grader != nil }

func (m Memory) withoutGraders() Memory {
	m.declarations = slices.Clone(m.declarations)
	for i, d := range m.declarations {
		m.declarations[i] = new(*d)
		m.declarations[i].grader = nil
	}
	return m
}

func (m Memory) lacks(name string) bool {
	declares := func(d *Declaration) bool { return slices.Contains(d.Names, name) }
	return !slices.ContainsFunc(m.declarations, declares)
}

// namesUsedBy returns the remembered names that some statements use.
func (m Memory) namesUsedBy(main *Declaration) (names []string) {
	for name := range main.Uses {
		if !m.lacks(name) {
			names = append(names, name)
		}
	}
	return names
}
