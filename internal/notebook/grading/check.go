package grading

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/types"
	"maps"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest"
)

// An excerpt is some statements of a teacher's cell, with the teacher's code that they need.
type excerpt struct {
	cell       *Cell
	statements []ast.Stmt
	scope      *scope // what is declared at that cell, without the solutions

	needs   map[string]*Declaration // by key
	uses    map[string]bool         // the identifiers and selectors in all of this code
	answers map[string]bool         // the keys at which the student's code takes over
}

// newExcerpt follows the names in some statements, as far as the answers.
func (a *Assignment) newExcerpt(c *Cell, s *scope, statements ...ast.Stmt) *excerpt {
	e := &excerpt{
		cell: c, statements: statements, scope: s,
		needs: map[string]*Declaration{}, answers: map[string]bool{},
	}
	teachers := maps.Clone(s.last)
	maps.DeleteFunc(teachers, func(key string, _ *Declaration) bool { return a.answers[key] })
	all := separate(teachers)
	startup := startupUses(all)

	leadsTo := func(uses map[string]bool, d *cells.Declaration) bool {
		key := d.Keys[0]
		switch {
		case d.Receiver != "": // a check may get the value from an answer, and never name its type
			return d.IsSelectedIn(uses) || (cells.MayNeed(uses, d) && !a.answers[d.Receiver])
		case c.isHidden && a.handout.last[key] == nil && startup[key] != nil && !a.hasAnswer(startup[key]):
			return true // the student's side has no such code to run
		}
		return cells.MayNeed(uses, d) || sharesVariable(startup[key], uses, teachers)
	}
	e.uses = cells.Reach(cells.Uses(&ast.BlockStmt{List: statements}), all, leadsTo)

	for _, d := range separate(s.last) {
		switch key := d.Keys[0]; {
		case !leadsTo(e.uses, d):
		case a.answers[key]:
			e.answers[key] = true
		default:
			e.needs[key] = s.last[key]
		}
	}
	return e
}

// grades reports whether the code calls lab.Grade or lab.Exercise.
func (e *excerpt) grades() bool { return cells.Grades(e.uses, e.scope.imports) }

// usesOtherPackage reports whether some code uses a package outside the engine and the standard
// library, which may do anything. The path of a course's module need not have a dot.
func usesOtherPackage(uses map[string]bool, imports []cells.Import) bool {
	return slices.ContainsFunc(imports, func(i cells.Import) bool {
		if !uses[i.Identifier()] || strings.HasPrefix(i.Path+"/", nbtest.ModulePath()+"/engine/") {
			return false
		}
		p, err := build.Import(i.Path, "", build.FindOnly)
		return err != nil || !p.Goroot
	})
}

// A check is a statement that may grade an answer, with the earlier ones of its cell that it needs.
type check struct {
	*excerpt
	key       string   // the same for checks with the same code
	inputs    []string // the tokens of the statement, and of those that set its local variables
	graded    []string // the arguments of its own calls of lab.Grade and lab.Exercise
	isCertain bool     // it grades, itself or through a function of the notebook
	isHidden  bool
}

// checksOf returns the checks among the statements of a cell.
func (a *Assignment) checksOf(c *Cell, s *scope) (checks []*check) {
	var others []ast.Stmt // the earlier statements that neither grade nor print an answer
	for _, statement := range c.statements() {
		inputs := nbtest.WithInputs(append(slices.Clone(others), statement))
		alone, whole := a.newExcerpt(c, s, statement), a.newExcerpt(c, s, inputs...)
		declares := len(nbtest.DeclaredBy(statement)) > 0

		k := &check{isHidden: c.isHidden}
		for _, argument := range cells.GradedChecks(statement, s.imports) {
			k.graded = append(k.graded, types.ExprString(argument))
		}
		k.isCertain = k.graded != nil || (alone.grades() && !declares)
		if k.isCertain || (len(whole.answers) > 0 && (whole.grades() || usesOtherPackage(whole.uses, s.imports))) {
			k.describe(whole)
			k.excerpt = a.newExcerpt(c, s, a.withPreparation(whole, others)...)
			if k.isCertain || a.tasksOf(k) != nil {
				checks = append(checks, k)
			}
		}
		showsAnswer := len(alone.answers) > 0 && strings.HasPrefix(c.main.Text(statement), "fmt.Print")
		if declares || (!alone.grades() && !showsAnswer) {
			others = append(others, statement)
		}
	}
	return checks
}

// describe sets the key and the inputs.
func (k *check) describe(e *excerpt) {
	for _, statement := range e.statements {
		k.inputs = append(k.inputs, e.cell.tokens(statement))
	}
	k.key = strings.Join(k.inputs, "")
	for _, name := range k.graded {
		if d := e.needs[name]; d != nil {
			k.key += d.tokens
		}
	}
}

// withPreparation returns the statements of e, and the earlier ones that use no answer, which may
// prepare files or variables for them. The rest of the earlier ones only try the answers out.
func (a *Assignment) withPreparation(e *excerpt, earlier []ast.Stmt) (statements []ast.Stmt) {
	for i, statement := range earlier {
		prepares := len(a.newExcerpt(e.cell, e.scope, nbtest.WithInputs(earlier[:i+1])...).answers) == 0
		if prepares || slices.Contains(e.statements, statement) {
			statements = append(statements, statement)
		}
	}
	return append(statements, e.statements[len(e.statements)-1])
}

// String returns the place and the start of the check.
func (k *check) String() string {
	return fmt.Sprintf("%s in cell %d", k.code(), k.cell.number)
}

func (k *check) code() string {
	return nbtest.Shorten(k.cell.main.Text(k.statements[len(k.statements)-1]))
}
