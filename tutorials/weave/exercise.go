package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/format"
	"maps"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest"
	"logbook/tutorials/internal/course"
)

// An exercise is a lesson's stub and its grader as a Go package, for a reader without Jupyter.
type exercise struct {
	*lesson
	stub     codeCell
	solution solution
	imports  []cells.Import // of all cells
	all      []*cells.Declaration
}

// exerciseFiles returns the files that make start copies to the reader's exercise, by their paths
// from the project root. An incident of On call has none, since its evidence needs the notebook.
func (l *lesson) exerciseFiles() (map[string][]byte, error) {
	at := slices.IndexFunc(l.cells(), codeCell.isStub)
	solutions, err := l.solutions()
	if err != nil || at < 0 || solutions == nil || course.OnCall.Has(l.name) {
		return nil, err
	}

	e := &exercise{lesson: l, stub: l.cells()[at], solution: solutions[0]}
	for _, c := range l.cells() {
		x, err := cells.Split(c.text).Parse()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.position(c.block), err)
		}
		e.imports = append(e.imports, cells.Imports(x.File)...)
		e.all = append(e.all, x.Declarations(c.number)...)
	}

	own := e.readersDeclarations()
	source, err := e.source(own)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.position(e.stub.block), err)
	}
	test, err := e.test(own)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.position(e.stub.block), err)
	}
	return map[string][]byte{
		course.ExerciseTemplate(l.name, course.ExerciseFile): source,
		course.ExerciseTemplate(l.name, course.ExerciseTest): test,
	}, nil
}

// needed returns the declarations that some code may need, directly or not.
func (e *exercise) needed(uses map[string]bool) []*cells.Declaration {
	uses = cells.Reach(uses, e.all, cells.MayNeed)
	return slices.DeleteFunc(slices.Clone(e.all), func(d *cells.Declaration) bool { return !cells.MayNeed(uses, d) })
}

// readersDeclarations returns the stub, and then what the lesson gives the reader to work with.
func (e *exercise) readersDeclarations() []*cells.Declaration {
	function := e.solution.functions[0]
	uses := maps.Clone(function.Uses)
	for _, d := range e.all {
		if d.Cell == e.stub.number {
			maps.Copy(uses, d.Uses)
		}
	}

	own := e.needed(uses)
	i := slices.IndexFunc(own, func(d *cells.Declaration) bool { return d.Keys[0] == function.Keys[0] })
	return slices.Concat(own[i:i+1], own[:i], own[i+1:])
}

func codeOf(list []*cells.Declaration) string {
	var b strings.Builder
	for _, d := range list {
		b.WriteString(d.Doc + d.Text + "\n\n")
	}
	return b.String()
}

// source returns the file that the reader edits. The solution compiles in place of its stub.
func (e *exercise) source(own []*cells.Declaration) ([]byte, error) {
	if !strings.Contains(e.text(), e.invitation()) {
		return nil, fmt.Errorf("the lesson must name the exercise's file; add: %s", e.invitation())
	}

	task, err := e.task(own[0])
	if err != nil {
		return nil, err
	}

	code := task + codeOf(own) + "var _ lab.YourTurn // keeps the import of lab in use once the panic is gone\n"
	imports, err := nbtest.FixImports(e.imports, code)
	if err != nil {
		return nil, err
	}

	pasted := strings.Replace(code, own[0].Text, e.solution.functions[0].Text, 1)
	needed, err := nbtest.FixImports(slices.Concat(e.imports, cells.Imports(e.solution.syntax.File)), pasted)
	if err != nil {
		return nil, err
	}
	extra := nbtest.ImportBlock(slices.DeleteFunc(needed, func(i cells.Import) bool {
		return slices.Contains(imports, i)
	}))
	if extra != nbtest.ImportBlock(cells.Imports(e.solution.syntax.File)) {
		return nil, fmt.Errorf("to compile in place of the stub, the solution needs exactly these imports: %q", extra)
	}

	var header strings.Builder
	fmt.Fprintf(&header, "// Package exercise has your answer to %q in %s.\n"+
		"//\n// Replace the panic with your code. \"make learn\" grades it each time that you save, and has hints.\n"+
		"// To grade it once, run \"go test -vet=off\" in this directory.\n", e.stub.heading, e.file)
	for _, i := range cells.Imports(e.solution.syntax.File) {
		if strings.HasPrefix(i.Path, nbtest.ModulePath()+"/") {
			fmt.Fprintf(&header, "//\n// To use package %s, import %s.\n", i.Identifier(), i)
		}
	}
	return format.Source([]byte(header.String() + "package exercise\n\n" + nbtest.ImportBlock(imports) + code))
}

// task returns the lesson's task as a comment. It fails unless that or the stub's own comment
// mentions each parameter.
func (e *exercise) task(stub *cells.Declaration) (string, error) {
	task, ok := course.ParseTask(e.text())
	if !ok {
		return "", errors.New(`the exercise needs a heading that starts with "## Exercise: "`)
	}

	for _, field := range stub.Node.(*ast.FuncDecl).Type.Params.List {
		for _, p := range field.Names {
			if !strings.Contains(task.Text, "`"+p.Name+"`") && (len(p.Name) == 1 || !wordPattern(p.Name).MatchString(stub.Doc)) {
				return "", fmt.Errorf("the task must say what the parameter `%s` means", p.Name)
			}
		}
	}
	return "// " + strings.ReplaceAll(course.Wrap(task.Text, 77), "\n", "\n// ") + "\n\n", nil
}

// invitation returns the sentence with which the lesson names the exercise's file and its command.
func (e *exercise) invitation() string {
	return fmt.Sprintf("Without Jupyter, run `make learn N=%s`, and edit `%s/%s`.",
		e.name[:2], course.ExerciseDir(e.name), course.ExerciseFile)
}

// text returns the lesson's prose.
func (l *lesson) text() (text string) {
	for _, b := range l.blocks {
		if b.kind == prose {
			text += b.text + "\n"
		}
	}
	return text
}

// isComparison reports whether a statement repeats a call of its cell with something other than the
// answer. That is one of the lesson's wrong answers, whose damage readers would take for their own.
func isComparison(x *cells.Syntax, s ast.Stmt, answer *cells.Declaration) bool {
	usesAnswer := func(s ast.Stmt) bool { return cells.Uses(s)[answer.Keys[0]] }
	function, _, isCall := strings.Cut(x.Text(s), "(")
	return isCall && !usesAnswer(s) && slices.ContainsFunc(x.Main.Body.List, func(other ast.Stmt) bool {
		return strings.HasPrefix(x.Text(other), function+"("+answer.Keys[0])
	})
}

// test returns the file that runs the exercise's cell, and then each later cell that uses the answer.
func (e *exercise) test(own []*cells.Declaration) ([]byte, error) {
	var list, bodies strings.Builder
	uses := map[string]bool{}
	for _, c := range e.cells()[e.stub.number-1:] {
		x, err := cells.Split(c.text).Parse()
		if err != nil || x.Main == nil || !slices.Contains(e.needed(cells.Uses(x.Main.Body)), own[0]) {
			continue
		}

		body := c.mainText()
		for _, s := range x.Main.Body.List {
			if isComparison(x, s, own[0]) {
				body = strings.Replace(body, x.Text(s), "", 1)
			} else {
				maps.Copy(uses, cells.Uses(s))
			}
		}
		fmt.Fprintf(&list, "{Number: %d, Body: cell%02[1]d, Source: %q},\n", c.number, c.heading)
		fmt.Fprintf(&bodies, "func cell%02d() {\n%s\n}\n\n", c.number, strings.TrimSpace(body))
	}
	others := slices.DeleteFunc(e.needed(uses), func(d *cells.Declaration) bool { return slices.Contains(own, d) })

	code := fmt.Sprintf("func TestMain(m *testing.M) {\ncell.Main(m, []*cell.Cell{\n%s})\n}\n\n"+
		"func TestExercise(t *testing.T) {\ncell.RunExercise(t, %q, %q)\n}\n\n%s%s",
		&list, course.ExerciseDir(e.name)+"/"+course.ExerciseFile, e.file, &bodies, codeOf(others))
	imports, err := nbtest.FixImports(slices.Concat(e.imports, runnerImports()), code)
	if err != nil {
		return nil, err
	}

	header := fmt.Sprintf("// These are the cells of %s that run your answer.\n\n", e.file)
	return format.Source([]byte(header + "package exercise\n\n" + nbtest.ImportBlock(imports) + code))
}
