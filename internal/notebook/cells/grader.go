package cells

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// A grader is the statements that grade a function. It passes to each function that replaces that
// one, and a cell without statements runs it, so an answer in a new cell gets its verdict.
type grader struct {
	main  *Declaration
	stub  *Declaration // the function in the grader's cell
	needs []string     // the declared names that main uses
}

// grades reports whether some statements, which may be nil, grade d.
func grades(main, d *Declaration, imports []Import) bool {
	return main != nil && d.Kind == token.FUNC && d.Names != nil && main.Uses[d.Names[0]] &&
		Grades(main.Uses, imports)
}

// setGrader gives a cell's functions its statements, if those grade them.
func (s *scope) setGrader(own []*definition, main *Declaration) {
	for _, d := range own {
		if !grades(main, d.Declaration, s.imports) {
			continue
		}

		d.grader = &grader{main: main, stub: d.Declaration}
		for name := range main.Uses {
			if s.lookup(name) != nil {
				d.grader.needs = append(d.grader.needs, name)
			}
		}
	}
}

// removeGraders reports whether there were any.
func (s *scope) removeGraders() (found bool) {
	for _, d := range s.definitions {
		found = found || (d.Declaration != nil && d.grader != nil)
		d.grader = nil
	}
	return found
}

// graderOf returns the statements that grade a function of a cell. If there are none because the
// function has another signature than its stub, it returns that stub. A grader does not count if it
// needs a declaration that %rm has removed.
func (s *scope) graderOf(cell int) (main, unmatched *Declaration) {
	lacks := func(name string) bool { return s.lookup(name) == nil }
	for _, d := range s.definitions {
		if d.Declaration == nil || d.Cell != cell || d.grader == nil ||
			slices.ContainsFunc(d.grader.needs, lacks) {
			continue
		}
		if slices.Equal(signature(d.grader.stub), signature(d.Declaration)) {
			return d.grader.main, nil
		}
		unmatched = cmp.Or(unmatched, d.grader.stub)
	}
	return nil, unmatched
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

// PastedOver returns the cell with what it lacks of an exercise's cell: imports, other declarations,
// and the statements that grade it. It reports false unless the cell has the graded function, and
// neither statements nor commands.
func (x *Syntax) PastedOver(exercise *Syntax) (text string, ok bool) {
	if x.Main != nil || x.Commands != nil {
		return "", false
	}
	has := map[string]bool{}
	for _, i := range Imports(x.File) {
		has[i.Key()] = true
	}
	for _, d := range x.Declarations(0) {
		for _, key := range d.Keys {
			has[key] = true
		}
	}

	var imports string
	for _, i := range Imports(exercise.File) {
		if !has[i.Key()] {
			imports += "import " + i.String() + "\n"
		}
	}
	parts := []string{imports, strings.Join(x.Lines, "\n")}

	main := exercise.statements(0)
	for _, d := range exercise.Declarations(0) {
		if slices.ContainsFunc(d.Keys, func(key string) bool { return has[key] }) {
			ok = ok || grades(main, d, Imports(exercise.File))
		} else {
			parts = append(parts, d.Doc+d.Text)
		}
	}
	if !ok {
		return "", false
	}

	for _, part := range parts {
		text += strings.TrimSpace(part) + "\n\n"
	}
	return strings.TrimSpace(text + "%%\n" + main.Text), true
}
