package nbtest

import (
	"fmt"
	"go/token"
	"maps"
	"slices"
	"strings"
	"unicode"

	"logbook/internal/notebook/cells"
)

// A program is the kernel's program for a cell, and how it is built and run.
type program struct {
	*cells.Program
	isTest        bool
	args, goflags []string
	compileError  string
	unresolved    bool // compileError is about a package that could not be found
}

// code returns the program without its package clause and imports.
func (p *program) code(n *notebook) string {
	var b strings.Builder
	for piece := range p.Pieces() {
		b.WriteString(n.code(piece))
	}
	return b.String()
}

// code returns a piece of a program, with its position.
func (n *notebook) code(piece cells.Piece) string {
	if piece.From == nil || piece.From.Kind == token.IMPORT { // cgo would take the directive for C
		return piece.Text
	}
	return n.position(piece.From.Cell, piece.Line) + piece.Text
}

// position returns the directive that makes errors and stack traces name a line of a cell.
func (n *notebook) position(cell, line int) string {
	return fmt.Sprintf("//line ../%s#cell%d:%d\n", printable(n.name), cell, line)
}

// printable makes text safe for a comment.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)
}

// arguments returns the arguments that the kernel passes to the program.
func (p *program) arguments() []string {
	if !p.isTest || len(p.args) > 0 {
		return p.args
	}
	return p.TestArguments()
}

// ownTests returns the tests that the cell declares and is known to run.
func (p *program) ownTests() (names []string) {
	for _, d := range p.Declarations {
		if p.isTest && len(p.args) == 0 && d.Cell == p.Cell && isTest(d) {
			names = append(names, d.Keys[0])
		}
	}
	return names
}

// mayRun reports whether the program may run d as a test, a benchmark, an example or a fuzz target.
func (p *program) mayRun(d *cells.Declaration) bool {
	switch {
	case !p.isTest || !isForTesting(d):
		return false
	case len(p.args) > 0 || p.SelectedTests() == nil:
		return true
	}
	return slices.Contains(p.SelectedTests(), d.Keys[0]) || (p.HasBenchmarks() && strings.HasPrefix(d.Keys[0], "Benchmark"))
}

// dropOtherTests leaves out the tests of other cells, unless the program runs or calls them.
func (p *program) dropOtherTests(k *kernel) (err error) {
	count := len(p.Declarations)
	all := slices.Clone(p.Declarations)
	if p.Main != nil {
		all = append(all, p.Main)
	}
	p.Declarations = slices.DeleteFunc(p.Declarations, func(d *cells.Declaration) bool {
		return d.Cell != p.Cell && isForTesting(d) && !p.mayRun(d) &&
			!slices.ContainsFunc(all, func(other *cells.Declaration) bool { return other != d && other.Uses[d.Keys[0]] })
	})
	if len(p.Declarations) < count {
		p.Imports, err = k.fixImports(p.Imports, p.code(k.notebook))
	}
	return err
}

// starts reports whether the program may run d although no code leads to it.
func (p *program) starts(d *cells.Declaration) bool { return d.RunsAtStart() || p.mayRun(d) }

// reach returns the identifiers and selectors in the code that the program executes, by a rule.
func (p *program) reach(rule cells.Rule) map[string]bool {
	uses := map[string]bool{"TestMain": p.isTest}
	if p.Main != nil && !p.isTest {
		maps.Copy(uses, p.Main.Uses)
	}
	return cells.Reach(uses, p.Declarations, func(uses map[string]bool, d *cells.Declaration) bool {
		return rule(uses, d) || p.starts(d)
	})
}

// reaches reports whether the program may use one of the named members of a package, or any member if none is named.
func (p *program) reaches(path string, members ...string) bool {
	uses := p.reach(cells.Calls)
	for _, i := range p.Imports {
		if i.Path != path {
			continue
		}
		isUsed := func(member string) bool { return uses[i.Qualify(member)] }
		if (members == nil && uses[i.Identifier()]) || slices.ContainsFunc(members, isUsed) {
			return true
		}
	}
	return false
}

const gonbui = "github.com/janpfeifer/gonb/gonbui"

// interaction returns why the program needs a person or a browser, or "". A test may replace its
// input, so only running it shows whether it reads the keyboard.
func (p *program) interaction() string {
	switch {
	case p.reaches(gonbui + "/widgets"):
		return "it uses a widget"
	case p.reaches(gonbui+"/comms") || p.reaches(gonbui+"/dom"):
		return "it talks to the browser"
	case !p.isTest && p.mayReadKeyboard():
		return "it reads the keyboard"
	}
	return ""
}

func (p *program) mayReadKeyboard() bool {
	return p.reaches(gonbui, "RequestInput") ||
		p.reaches("os", "Stdin") ||
		p.reaches("fmt", "Scan", "Scanf", "Scanln")
}
