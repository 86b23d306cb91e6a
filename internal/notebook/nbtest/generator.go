package nbtest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/shell"
)

// A generator writes the files of a test.
type generator struct {
	*kernel
	steps    []*step
	shared   *sharedPackage
	files    map[string][]byte
	code     strings.Builder // of testFile
	literals longLiterals
	tested   []string        // the variables of the cells that have a test
	names    map[string]bool // of the tests so far
}

// vet checks the test, unless its cells' code has passed before with other outputs.
func (g *generator) vet() (cells []int, err error) {
	var key strings.Builder
	key.WriteString("vet\n" + ImportBlock(g.shared.imports))
	for _, s := range g.steps {
		if g.shared.cells[s.number] {
			key.WriteString(s.program.code(g.notebook))
		}
	}
	if g.module.accepted[key.String()] {
		return nil, nil
	}

	files := map[string][]byte{testFile: g.files[testFile], runnerFile: g.files[runnerFile]}
	cells, err = g.module.vet(files)
	g.module.accepted[key.String()] = err == nil
	return cells, err
}

func (g *generator) sharesCodeOf(cell int) bool {
	return g.shared.cells[cell] || slices.ContainsFunc(g.shared.declarations, func(d *cells.Declaration) bool { return d.Cell == cell })
}

// needsTest reports whether the cell does anything that the compiler does not check.
func (g *generator) needsTest(s *step) bool {
	return s.commands != nil || s.skip != "" || s.fails != "" || (s.program != nil && (s.runs() || !g.shared.cells[s.number]))
}

func (g *generator) writeFiles() error {
	onlyDeclares := !slices.ContainsFunc(g.steps, g.needsTest)
	for _, s := range g.steps {
		var own []*cells.Declaration
		for _, d := range g.shared.declarations {
			if d.Cell == s.number {
				own = append(own, d)
			}
		}
		hasTest := g.needsTest(s) || (onlyDeclares && s.program != nil)
		if own == nil && !hasTest {
			continue
		}
		fmt.Fprintf(&g.code, "// %s\n\n", strings.TrimSuffix(fmt.Sprintf("Cell %d: %s", s.number, printable(s.heading)), ": "))
		g.writeDeclarations(own)
		if hasTest {
			if err := g.writeTest(s); err != nil {
				return err
			}
		}
	}
	if g.tested == nil {
		return errors.New("no cell has code to test")
	}
	imports := append(slices.Clone(g.shared.imports), cells.Import{Path: "os"}, cells.Import{Path: "testing"})
	cleanup := ""
	if lab := ModulePath() + "/engine/lab"; slices.ContainsFunc(g.steps, func(s *step) bool {
		return s.program != nil && s.program.compileError == "" && s.program.reaches(lab, "StartBroker", "StartBrokers")
	}) {
		cleanup = stopBrokers
		imports = append(imports, cells.Import{Name: "notebookLab", Path: lab}, cells.Import{Path: "path/filepath"}, cells.Import{Path: "strings"})
	}
	preamble := ""
	if g.notebook.solved {
		preamble = solvedMark
		fmt.Fprintf(&g.code, "%sfunc %s(t *testing.T) { notebookSession.checkSolved(t) }\n",
			g.notebook.position(len(g.steps), 1), solvedTest)
	}
	code := fmt.Sprintf("func TestMain(m *testing.M) {\n%snotebookRunMain(m, %s)\n}\n\n%s", cleanup, g.describe(), &g.code)
	imports, err := g.fixImports(imports, code)
	if err != nil {
		return err
	}
	if err := g.addFile(testFile, preamble, printMarkdown(imports, code)); err != nil {
		return err
	}
	return g.addFile(runnerFile, runnerPreamble, runnerCode())
}

// describe returns the runner's description of the notebook.
func (g *generator) describe() string {
	n := g.notebook
	var b strings.Builder
	fmt.Fprintf(&b, "notebookNotebook{\nname: %q,\ndigest: %q,\n", n.name, n.codeDigest)
	command := cmp.Or(logbookCommandIn(n.dir, n.dir), "logbook") // the test runs on other machines
	command += " notebook test "
	if n.solved {
		command += "--solved "
		fmt.Fprintf(&b, "solved: true,\nstatements: []notebookStatement{\n%s},\n", n.describeStatements())
	}
	fmt.Fprintf(&b, "command: %q,\n", command+shell.Quote(n.name))
	fmt.Fprintf(&b, "cells: []*notebookCell{%s},\n", strings.Join(g.tested, ", "))

	if slices.ContainsFunc(g.steps, (*step).startsOtherBroker) {
		b.WriteString("ephemeralBrokers: true,\n")
	}

	paths := g.paths.patterns()
	if paths.InPlace {
		return b.String() + "paths: notebookSandboxPaths{InPlace: true},\n}"
	}
	fmt.Fprintf(&b, "paths: notebookSandboxPaths{\nNamed: []string{%s},\n", quoteAll(paths.Named))
	fmt.Fprintf(&b, "Copies: []string{%s},\n", quoteAll(paths.Copies))
	if mayMove, moved := g.paths.findMoves(g.steps); mayMove {
		fmt.Fprintf(&b, "MayMove: true,\nMoved: []string{%s},\n", quoteAll(moved))
	}
	return b.String() + "},\n}"
}

// stopBrokers is the cleanup of a notebook that starts broker processes, which leave the cells' process group.
const stopBrokers = `notebookCleanup = func(scratch string) {
	os.Setenv("LOGBOOK_LAB", scratch)
	for _, file := range notebookSandboxGlob(scratch, "*.broker") {
		notebookLab.StopBroker(strings.TrimSuffix(filepath.Base(file), ".broker"))
	}
}
`

func (g *generator) addFile(name, preamble, code string) (err error) {
	if g.files[name], err = goFile(preamble, code); err != nil {
		return fmt.Errorf("the generated %s does not parse: %w", name, err)
	}
	return nil
}

// writeDeclarations writes declarations in the order of their cell, and then the tests in the order in which they run.
func (g *generator) writeDeclarations(list []*cells.Declaration) {
	place := func(d *cells.Declaration) int {
		if isTest(d) {
			return math.MaxInt
		}
		return d.Line
	}
	slices.SortStableFunc(list, func(a, b *cells.Declaration) int { return cmp.Compare(place(a), place(b)) })
	for _, d := range list {
		if !isTest(d) {
			g.code.WriteString(d.Doc + g.notebook.position(d.Cell, d.Line) + d.Text + "\n\n")
			continue
		}
		head, body := cutBody(d)
		body = strings.TrimLeft(body, "\n")
		line := d.Line + strings.Count(d.Text, "\n") - strings.Count(body, "\n")
		fmt.Fprintf(&g.code, "%s%s%s\nif cell%d.delegate(%s) {\nreturn\n}\n%s%s\n\n",
			d.Doc, g.notebook.position(d.Cell, d.Line), head, d.Cell, testParameter(d), g.notebook.position(d.Cell, line), body)
	}
}

// writeTest writes the description of a cell for the runner, and the tests that refer to it.
func (g *generator) writeTest(s *step) error {
	variable := fmt.Sprint("cell", s.number)
	g.tested = append(g.tested, variable)
	p, isShared := s.program, g.shared.cells[s.number]
	tests := []string{strings.TrimSuffix(fmt.Sprintf("TestCell%d_%s", s.number, CamelCase(s.heading)), "_")}
	if p != nil && p.ownTests() != nil {
		tests = p.ownTests()
	}
	for i, name := range tests {
		if isShared && p.isTest {
			break // writeDeclarations has written them
		}
		if _, taken := g.shared.meanings[name]; taken || g.names[name] || (p != nil && p.ownTests() != nil && generatedName.MatchString(name)) {
			name += fmt.Sprint("_Cell", s.number)
		}
		g.names[name] = true
		tests[i] = name
		fmt.Fprintf(&g.code, "%sfunc %s(t *testing.T) { %s.check(t) }\n\n", g.notebook.position(s.number, 1), name, variable)
	}
	fmt.Fprintf(&g.code, "var %s = &notebookCell{\nnumber: %d,\n", variable, s.number)
	text := func(field, value string) {
		if value != "" {
			fmt.Fprintf(&g.code, "%s: %s,\n", field, g.literals.quote(value))
		}
	}
	list := func(field string, values []string) {
		if len(values) > 0 {
			var quoted []string
			for _, value := range values {
				quoted = append(quoted, g.literals.quote(value))
			}
			fmt.Fprintf(&g.code, "%s: []string{%s},\n", field, strings.Join(quoted, ", "))
		}
	}
	flag := func(field string, value bool) {
		if value {
			fmt.Fprintf(&g.code, "%s: true,\n", field)
		}
	}
	magic, _ := cells.CellMagic(s.text)
	flag("isScript", magic != nil)
	if s.commands != nil {
		g.code.WriteString("commands: func(k *notebookKernel) {\n")
		for _, c := range s.commands {
			fmt.Fprintf(&g.code, "k.%s(%s)\n", c.Method, quoteAll(c.Args))
		}
		g.code.WriteString("},\n")
	}
	switch {
	case p == nil:
	case isShared && p.isTest:
		list("tests", p.ownTests())
	case isShared:
		fmt.Fprintf(&g.code, "main: func() {\n%s},\n", g.notebook.code(p.Body()))
	default:
		file := variable + ".go"
		if p.isTest {
			file = variable + "_test.go"
		}
		preamble := fmt.Sprintf("//go:build %s\n\n// Cell %d, with the declarations that the kernel remembers. The test builds it separately:\n// %s.\n\n",
			variable, s.number, g.shared.rejected[s.number])
		if err := g.addFile(file, preamble, printMarkdown(p.Imports, p.code(g.notebook))); err != nil {
			return err
		}
		list("tests", p.ownTests())
		if p.isTest && !slices.Equal(tests, p.ownTests()) {
			list("aliases", tests)
		}
		text("file", file)
		list("goflags", p.goflags)
		list("args", p.arguments())
	}
	text("skip", s.skip)
	text("fails", s.fails)
	flag("mayReadKeyboard", p != nil && p.isTest && p.mayReadKeyboard())
	if s.skip == "" && s.fails == "" {
		text("anyOutput", s.stored.Ignored)
		text("stdout", s.stored.Stdout)
		text("stderr", s.stored.Stderr)
		g.writePieces(s.stored.Pieces)
		flag("usesDir", p != nil && p.reaches(ModulePath()+"/engine/lab", "Dir"))
		list("ignore", s.stored.Patterns)
		list("tolerance", s.stored.Tolerance)
		flag("anyOrder", s.stored.AnyOrder)
		flag("ignoresRich", s.stored.IgnoresRich)
		flag("mayFail", s.mayFail())
		flag("mustFail", s.stored.Failed)
		list("passed", s.stored.PassedTests)
		list("failed", s.stored.FailedTests)
		flag("mayNotBuild", s.mayFail() && p != nil && p.compileError != "")
		flag("mayFailExercise", s.stored.Raises)
		if s.printsDisplays() {
			list("displays", s.stored.Displays)
		}
	}
	g.code.WriteString("}\n\n")
	return nil
}

func (g *generator) writePieces(lines []expect.Pieces) {
	if lines == nil {
		return
	}
	g.code.WriteString("pieces: []notebookExpectPieces{\n")
	for _, p := range lines {
		fmt.Fprintf(&g.code, "{Line: %q, Parts: []string{%s}},\n", p.Line, quoteAll(p.Parts))
	}
	g.code.WriteString("},\n")
}
