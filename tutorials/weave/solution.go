package main

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/tutorials/weave/cell"
)

// A solution is a block tagged "go answer". Its functions have the names of those that they replace.
type solution struct {
	block
	syntax    *cells.Syntax
	functions []*cells.Declaration
}

// solutions returns the lesson's solutions. It fails for one that could not be pasted as printed.
func (l *lesson) solutions() (list []solution, err error) {
	for _, b := range l.answers() {
		s := solution{block: b}
		if s.syntax, err = cells.Split(b.text).Parse(); err != nil {
			return nil, fmt.Errorf("%s: the solution does not parse: its %w", l.position(b), err)
		}
		s.functions = s.syntax.Declarations(0)
		if err := l.checkSolution(s); err != nil {
			return nil, fmt.Errorf("%s: %w", l.position(b), err)
		}
		list = append(list, s)
	}
	return list, nil
}

func (l *lesson) checkSolution(s solution) error {
	for _, f := range s.functions {
		name := f.Keys[0]
		_, x, original := l.findFunction(name)
		if _, isFunction := f.Node.(*ast.FuncDecl); !isFunction || original == nil {
			return fmt.Errorf("no cell has a function %s for the solution to replace; "+
				"give it the stub's name, and move any test to answer_test.go", name)
		}

		isGraded := slices.ContainsFunc(l.cells(), func(c codeCell) bool {
			return c.grades() && wordPattern(name).MatchString(c.mainText())
		})
		if want := signature(x, original); isGraded && signature(s.syntax, f) != want {
			return fmt.Errorf("the solution must have the stub's signature: %s", want)
		}
	}
	return nil
}

func signature(x *cells.Syntax, f *cells.Declaration) string {
	return strings.Join(strings.Fields(x.Text(f.Node.(*ast.FuncDecl).Type)), " ")
}

// findFunction returns the function of that name and its cell. The function is nil if there is none.
func (l *lesson) findFunction(name string) (codeCell, *cells.Syntax, *cells.Declaration) {
	for _, c := range l.cells() {
		x, err := cells.Split(c.text).Parse()
		if err != nil {
			continue // generating the test reports it
		}
		for _, d := range x.Declarations(c.number) {
			if _, isFunction := d.Node.(*ast.FuncDecl); isFunction && d.Keys[0] == name {
				return c, x, d
			}
		}
	}
	return codeCell{}, nil, nil
}

func wordPattern(words ...string) *regexp.Regexp {
	return regexp.MustCompile(`\b(` + strings.Join(words, "|") + `)\b`)
}

// solutionNames returns the names of the functions that have solutions.
func solutionNames(list []solution) (names []string) {
	for _, s := range list {
		for _, f := range s.functions {
			names = append(names, f.Keys[0])
		}
	}
	return names
}

// withAnswers returns code that uses the solutions under their names in the generated test, which
// has the stubs too.
func withAnswers(code string, names []string) string {
	if names == nil {
		return code
	}
	return wordPattern(names...).ReplaceAllString(code, "${1}"+cell.AnswerSuffix)
}

// forTest returns the solution with its names in the generated test.
func (s solution) forTest() string {
	text := s.text
	for _, f := range s.functions {
		d := declaration{text: f.Text}
		d.findIdentifiers(f.Node.(ast.Decl))
		renamed := d.rename(solutionNames([]solution{s}), nil, cell.AnswerSuffix)
		text = strings.Replace(text, f.Text, renamed, 1)
	}
	return text
}

// pasteInto returns code with the whole solution in place of the functions that it replaces.
func (s solution) pasteInto(l *lesson, code string) string {
	text := s.text
	for _, f := range s.functions {
		_, _, original := l.findFunction(f.Keys[0])
		code = strings.Replace(code, original.Text, text, 1)
		text = ""
	}
	return code
}

// grades reports whether the cell prints the verdict of an exercise.
func (c codeCell) grades() bool { return len(gradedChecks(c.text)) > 0 }

// gradedChecks returns the checks that the statements of a cell grade. A lesson imports package lab
// under its own name.
func gradedChecks(cell string) []ast.Expr {
	x, err := cells.Split(cell).Parse()
	if err != nil || x.Main == nil {
		return nil // generating the test reports a cell that does not parse
	}
	return cells.GradedChecks(x.Main.Body, cells.Imports(x.File))
}

// isStub reports whether the cell has the placeholder of an exercise.
func (c codeCell) isStub() bool {
	x, _ := cells.Split(c.text).ParsePartly()
	return slices.ContainsFunc(x.Declarations(c.number), (*cells.Declaration).IsStub)
}

// mainText returns the cell's statements.
func (c codeCell) mainText() string {
	_, body, _, _ := c.split() // generating the test reports a cell that does not parse
	return body
}
