package cells

import (
	"go/token"
	"iter"
	"slices"
	"strings"
)

// A Program is what the kernel builds and runs for a cell.
type Program struct {
	Cell         int
	Imports      []Import // all that are remembered, until SetImports is called
	Declarations []*Declaration
	Main         *Declaration // its Text is the body; nil if the program has no statements
	// Unmatched is the stub of an exercise whose grader does not run, because the cell's answer has
	// another signature.
	Unmatched *Declaration

	parsesFlags bool
	scope       *scope
	record      *Record // the cell's
}

// Program returns the program of the cell that was added to m last.
func (m Memory) Program(x *Syntax, cell int) *Program {
	s := m.merge()
	p := &Program{Cell: cell, Imports: s.imports, Main: x.statements(cell), scope: s}
	if n := len(m.records); n > 0 {
		p.record = m.records[n-1].Record
	}
	for _, d := range s.inOrder() {
		p.Declarations = append(p.Declarations, d.Declaration)
	}
	if p.Main == nil {
		p.Main, p.Unmatched = s.graderOf(cell)
	}

	hidesFlag := func(d *Declaration) bool { return slices.Contains(d.Names, "flag") }
	p.parsesFlags = (x.Main == nil || x.MainLines != nil) &&
		!slices.ContainsFunc(p.Declarations, hidesFlag)

	// C code makes a build slow, and go test refuses it.
	usesC := func(d *Declaration) bool { return d != nil && d.Uses["C"] }
	if !usesC(p.Main) && !slices.ContainsFunc(p.Declarations, usesC) {
		p.Declarations = slices.DeleteFunc(p.Declarations, func(d *Declaration) bool {
			return d.Kind == token.IMPORT && d.Cell != cell
		})
	}
	return p
}

// A Piece is some whole lines of a program.
type Piece struct {
	Text string
	From *Declaration // nil unless the lines are a cell's code
	Line int          // in that cell
}

// Pieces returns the program without its package clause and imports.
func (p *Program) Pieces() iter.Seq[Piece] {
	var list []Piece
	for _, d := range p.Declarations {
		list = append(list, Piece{Text: d.Doc}, Piece{d.Text + "\n", d, d.Line}, Piece{Text: "\n"})
	}

	list = append(list, Piece{Text: "func main() {\n"})
	if p.parsesFlags {
		list = append(list, Piece{Text: "flag.Parse()\n"})
	}
	return slices.Values(append(list, p.Body(), Piece{Text: "}\n"}))
}

// Body returns the cell's statements in main. It is the zero Piece if there are none.
func (p *Program) Body() Piece {
	if p.Main == nil || strings.TrimSpace(p.Main.Text) == "" {
		return Piece{}
	}
	text := strings.TrimLeft(p.Main.Text, "\n")
	line := p.Main.Line + len(p.Main.Text) - len(text)
	return Piece{strings.TrimRight(text, " \t\n") + "\n", p.Main, line}
}

// SelectedTests returns the cell's own tests and benchmarks. If there are none, %test runs every test.
func (p *Program) SelectedTests() (names []string) {
	for _, d := range p.Declarations {
		name := d.Keys[0]
		if d.Cell == p.Cell && d.Kind == token.FUNC && d.Receiver == "" && name != "TestMain" &&
			(strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Benchmark")) {
			names = append(names, name)
		}
	}
	return names
}

// HasBenchmarks reports whether the cell itself declares a benchmark.
func (p *Program) HasBenchmarks() bool {
	isBenchmark := func(name string) bool { return strings.HasPrefix(name, "Benchmark") }
	return slices.ContainsFunc(p.SelectedTests(), isBenchmark)
}

// TestArguments returns the arguments of the program of a %test cell that names none.
func (p *Program) TestArguments() []string {
	args := []string{"-test.v"}
	if p.HasBenchmarks() {
		args = append(args, "-test.bench=.")
	}
	if names := p.SelectedTests(); names != nil {
		args = append(args, "-test.run=^("+strings.Join(names, "|")+")$")
	}
	return args
}
