//go:build unix

package session

import (
	"flag"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/cells"
)

// fakeImporter gives every package the constant N and the function Parse.
type fakeImporter struct{}

func (fakeImporter) Import(name string) (*types.Package, error) {
	p := types.NewPackage(name, path.Base(name))
	p.Scope().Insert(types.NewConst(0, p, "N", types.Typ[types.Int], constant.MakeInt64(1)))
	p.Scope().Insert(types.NewFunc(0, p, "Parse", types.NewSignatureType(nil, nil, nil, nil, nil, false)))
	p.MarkComplete()
	return p, nil
}

// checkTypes stands for goimports and the go command, in a fraction of a millisecond.
func checkTypes(p *cells.Program) (*file, error) {
	uses := func(i cells.Import) bool { return strings.Contains(newFile(p, "").text(), i.Key()+".") }
	imports := slices.DeleteFunc(slices.Clone(p.Imports), func(i cells.Import) bool { return !uses(i) })
	if err := p.SetImports(append(imports, cells.Import{Path: "flag"})); err != nil {
		return nil, err
	}

	f := newFile(p, "")
	f.built = "dir/" + mainFile
	fset := token.NewFileSet()
	parsed, err := parser.ParseFile(fset, mainFile, f.text(), 0)
	if err != nil {
		return nil, err
	}

	var output string
	config := types.Config{Importer: fakeImporter{}, Error: func(err error) {
		if !strings.Contains(err.Error(), `"flag" imported`) {
			output += err.Error() + "\n"
		}
	}}
	_, _ = config.Check("main", fset, []*ast.File{parsed}, nil)
	if output != "" {
		return nil, &buildError{f, output}
	}
	return f, nil
}

// A client runs cells in a session that only checks types.
type client struct {
	*Session
	t     testing.TB
	count int
}

func newClient(t testing.TB) *client {
	return &client{t: t, Session: New(Config{fakeBuild: checkTypes})}
}

// execute does with a cell what the kernel does. The result is nil if the cell has no Go code.
func (c *client) execute(cell Cell) (*Result, error) {
	c.count++
	source := cells.Split(c.Begin(cell, c.count))
	for _, command := range source.Commands {
		switch name, args := command.Magic(); name {
		case "rm":
			c.Forget(args[0])
		case "reset":
			c.Reset()
		}
	}
	if !source.HasGo {
		return nil, nil
	}
	return c.Build(c.t.Context(), Options{})
}

// textOf returns the text of a program, or "" if there is none.
func textOf(r *Result) string {
	if r == nil {
		return ""
	}
	return r.file.text()
}

var someLines = []string{
	"var total = 1", "var total = 2", "func init() { total += 20 }", "func init() { total *= 2 }",
	"type T int", "type T string", `func (T) String() string { return "t" }`, "var t T = 1",
	"func f() int { return 1 }", "func f() int { return 2 }", `func f() string { return "" }`,
	"func g() int { return f() }", "const (A = iota; B)", "const B = 7", "var _ = f()",
	`import "a/p"`, `import "b/p"`, "func h() int { return p.N }",
	"func half(", "%rm g", "%rm init", "%reset", "",
	"func main() { println(total) }", "func main() { println(g()) }", "func main() { println(A, B) }",
	"func main() { println(f(), total) }", "func main() { println(T(total)) }",
}

// An editor makes random edits, with the IDs that JupyterLab would give the cells.
type editor struct {
	*rand.Rand
	book     []Cell
	versions [][]Cell
}

func newEditor(seed uint64) *editor {
	e := &editor{Rand: rand.New(rand.NewPCG(seed, 0))}
	for _, i := range []int{0, 2, 4, 8, 15, 26} {
		e.book = append(e.book, e.newCell(someLines[i]))
	}
	return e
}

func (e *editor) line() string             { return someLines[e.IntN(len(someLines))] }
func (e *editor) newCell(text string) Cell { return Cell{fmt.Sprint(e.Uint64()), text} }

func (e *editor) edit() {
	before := e.book
	e.book = slices.Clone(before)
	i := e.IntN(len(e.book))
	c := e.book[i]
	upper, lower, canSplit := strings.Cut(c.Text, "\n")

	switch op := e.IntN(9); {
	case op == 0:
		e.book[i].Text = e.line()
	case op == 1:
		e.book[i].Text += "\n" + e.line()
	case op == 2 && canSplit:
		e.book = slices.Replace(e.book, i, i+1, e.newCell(upper), Cell{c.ID, lower})
	case op == 3 && i > 0: // merge
		e.book = slices.Replace(e.book, i-1, i+1, e.newCell(e.book[i-1].Text+"\n"+c.Text))
	case op == 4: // move
		e.book = slices.Delete(e.book, i, i+1)
		e.book = slices.Insert(e.book, e.IntN(len(e.book)+1), c)
	case op == 5 && len(e.book) > 1:
		e.book = slices.Delete(e.book, i, i+1)
	case op == 6 && len(e.versions) > 0: // undo
		e.book, e.versions = e.versions[len(e.versions)-1], e.versions[:len(e.versions)-1]
		return
	default:
		e.book = slices.Insert(e.book, i+1, e.newCell(e.line()))
	}
	e.versions = append(e.versions, before)
}

// nextRuns returns the indexes of the cells that the user runs next: one, or all.
func (e *editor) nextRuns() (list []int) {
	chosen := e.IntN(len(e.book))
	isAll := e.IntN(4) == 0
	for i, c := range e.book {
		if (isAll || i == chosen) && strings.TrimSpace(c.Text) != "" {
			list = append(list, i)
		}
	}
	return list
}

// cutCommands returns the commands of one of the editor's cells, and its other lines.
func cutCommands(text string) (commands, code string) {
	for line := range strings.Lines(text + "\n") {
		if line[0] == '%' {
			commands += line
		} else {
			code += line
		}
	}
	return commands, code
}

var editSeeds = flag.Uint64("seeds", 8, "the number of random notebooks to edit")

const editSteps = 40

func TestCellRunsWithTheCellsAboveAsTheyLastRan(t *testing.T) {
	t.Parallel()
	compiled, noted := 0, 0
	for seed := range *editSeeds {
		e, k := newEditor(seed), newClient(t)
		commands, code := map[string]string{}, map[string]string{} // as each cell last ran, and compiled
		failed := map[string]bool{}

		for step := range editSteps {
			e.edit()
			if e.IntN(15) == 0 {
				k = newClient(t)
				clear(commands)
				clear(code)
				clear(failed)
			}

			k.SetNotebook(e.book)
			for _, i := range e.nextRuns() {
				cell := e.book[i]
				where := fmt.Sprintf("seed %d, step %d, cell %d of %q", seed, step, i, e.book)

				// The cells above compiled when they ran, so the new session takes them unchecked.
				fresh := newClient(t)
				fresh.config.fakeBuild = func(p *cells.Program) (*file, error) { return newFile(p, ""), nil }
				for _, above := range e.book[:i] {
					if strings.TrimSpace(above.Text) != "" {
						_, err := fresh.execute(Cell{Text: commands[above.ID] + code[above.ID]})
						require.NoError(t, err, where)
					}
				}
				fresh.config.fakeBuild = checkTypes
				want, _ := fresh.execute(Cell{Text: cell.Text})

				got, err := k.execute(cell)
				require.Equal(t, textOf(want), textOf(got), where)

				ownCommands, ownCode := cutCommands(cell.Text)
				commands[cell.ID] = ownCommands
				if err == nil {
					code[cell.ID] = ownCode
				}
				if got != nil {
					compiled++
					noted += len(got.Notes)
				}

				showsError := func(c Cell) bool { return failed[c.ID] }
				failed[cell.ID] = err != nil
				if got != nil && got.Notes == nil && !slices.ContainsFunc(e.book[:i], showsError) {
					requireNoSilentDifference(t, e.book[:i+1], got, where)
				}
			}
		}
	}
	assert.Greater(t, compiled, 10*int(*editSeeds), "control: failures alone prove little")
	assert.Greater(t, noted, int(*editSeeds), "control: some cells are out of step")
}

// requireNoSilentDifference checks that a result without a note has the code that the last of some
// cells would run after the others, as they are on the screen.
func requireNoSilentDifference(t *testing.T, book []Cell, got *Result, where string) {
	t.Helper()
	fresh := newClient(t)
	var want *Result
	for _, c := range book {
		var err error
		if want, err = fresh.execute(c); err != nil {
			return
		}
	}

	// The editor's statements and init functions are short enough to follow by their text.
	running := func(r *Result) (list []string) {
		code := r.Body().Text
		for range r.Declarations {
			for _, d := range r.Declarations {
				isNamed := func(name string) bool { return slices.Contains(strings.FieldsFunc(code, isSign), name) }
				isUsed := slices.ContainsFunc(d.Names, isNamed) || isNamed(d.Receiver)
				if isUsed || (d.Names == nil && d.Receiver == "") {
					code += " " + d.Text
					list = append(list, d.Text)
				}
			}
		}
		return slices.Compact(slices.Sorted(slices.Values(list)))
	}
	require.Equal(t, running(want), running(got), where)
}

func isSign(r rune) bool { return strings.ContainsRune(" \n(){},.;=", r) }

func TestWithoutTheNotebookTheLatestDefinitionWins(t *testing.T) {
	t.Parallel()
	for seed := range *editSeeds {
		e, k := newEditor(seed), newClient(t)
		var ids []string  // of the cells that have compiled, in the order of their first runs
		var latest []Cell // their last versions, in the order in which those ran

		for step := range editSteps {
			e.edit()
			for _, i := range e.nextRuns() {
				cell := e.book[i]
				if _, cell.Text = cutCommands(cell.Text); strings.TrimSpace(cell.Text) == "" {
					continue
				}
				got, err := k.execute(cell)
				if err != nil {
					continue
				}

				if !slices.Contains(ids, cell.ID) {
					ids = append(ids, cell.ID)
				}
				latest = append(slices.DeleteFunc(latest, func(c Cell) bool { return c.ID == cell.ID }), cell)

				named, inits := map[string]string{}, map[string][]string{}
				for _, c := range latest {
					x, _ := cells.Split(c.Text).Parse()
					maps.Copy(named, namedIn(x.Declarations(0)))
					inits[c.ID] = initsIn(x.Declarations(0))
				}
				var wantInits []string
				for _, id := range ids {
					wantInits = append(wantInits, inits[id]...)
				}
				require.Equal(t, named, namedIn(got.Declarations), "seed %d, step %d", seed, step)
				require.Equal(t, wantInits, initsIn(got.Declarations), "seed %d, step %d", seed, step)
			}
		}
	}
}

// namedIn returns the code of each key, other than those of init functions.
func namedIn(list []*cells.Declaration) map[string]string {
	named := map[string]string{}
	for _, d := range list {
		for _, key := range d.Keys {
			if !d.IsInit() {
				named[key] = strings.Replace(d.Text, "; _)", "; B)", 1) // a block whose B is redefined
			}
		}
	}
	return named
}

func initsIn(list []*cells.Declaration) (texts []string) {
	for _, d := range list {
		if d.IsInit() {
			texts = append(texts, d.Text)
		}
	}
	return texts
}

// generatedPrograms goes through a notebook with the calls that package nbtest makes.
func generatedPrograms(book []Cell) (programs []string) {
	var memory cells.Memory
	for i, c := range book {
		programs = append(programs, "")
		source := cells.Split(c.Text)
		for _, command := range source.Commands {
			if name, args := command.Magic(); name == "rm" {
				memory, _ = memory.Without(args[0])
			} else {
				memory = cells.Memory{}
			}
		}

		x, err := source.Parse()
		if err != nil || !source.HasGo {
			continue
		}
		next, err := memory.With(x, cells.Run{Number: i, ID: fmt.Sprint(i)})
		if err != nil {
			continue
		}
		if f, err := checkTypes(next.Program(x, i)); err == nil {
			memory, programs[i] = next, f.text()
		}
	}
	return programs
}

func TestRunAllInANewKernelGivesTheGeneratedTestsPrograms(t *testing.T) {
	t.Parallel()
	for seed := range 4 * *editSeeds {
		e := newEditor(seed)
		for range editSteps {
			e.edit()
		}

		for _, sends := range []string{"cells", "IDs", "nothing"} {
			k := newClient(t)
			if sends == "cells" {
				k.SetNotebook(e.book)
			}

			var got []string
			for _, c := range e.book {
				if sends == "nothing" {
					c.ID = ""
				}
				r, _ := k.execute(c)
				got = append(got, textOf(r))
				if r != nil {
					assert.Empty(t, r.Notes)
				}
			}
			require.Equal(t, generatedPrograms(e.book), got, "a client that sends %s: %q", sends, e.book)
		}
	}
}

// play runs a script, and returns the notes or the hint of the last cell that it runs. A step is
// "ID: TEXT", which writes a cell, at the end if it is new, or the IDs of cells to run.
func (c *client) play(sendsCells bool, steps ...string) (said string) {
	var book []Cell
	index := func(id string) int { return slices.IndexFunc(book, func(c Cell) bool { return c.ID == id }) }
	for _, step := range steps {
		if id, text, isEdit := strings.Cut(step, ": "); isEdit && index(id) >= 0 {
			book[index(id)].Text = text
			continue
		} else if isEdit {
			book = append(book, Cell{id, text})
			continue
		}

		if sendsCells {
			c.SetNotebook(book)
		}
		for id := range strings.FieldsSeq(step) {
			said = ""
			if r, err := c.execute(book[index(id)]); err != nil {
				_, said, _ = strings.Cut(err.Error(), "\nHint: ")
			} else if r != nil {
				said = strings.Join(r.Notes, "\n")
			}
		}
	}
	return said
}

// BenchmarkLongNotebook runs the last of 1,000 cells, each of which calls the one above, after an edit
// of the first. It leaves out the tools.
func BenchmarkLongNotebook(b *testing.B) {
	book := []Cell{{"0", "func f0() int { return 0 }"}}
	for i := 1; i < 1000; i++ {
		const text = "import \"fmt\"\ntype T%[1]d struct{ A, B int }\nvar v%[1]d = T%[1]d{1, 2}\n" +
			"func f%[1]d() int { fmt.Println(v%[1]d); return f%[2]d() }\n%%%%\nfmt.Println(f%[1]d())"
		book = append(book, Cell{fmt.Sprint(i), fmt.Sprintf(text, i, i-1)})
	}

	k := newClient(b)
	k.config.fakeBuild = func(p *cells.Program) (*file, error) { return newFile(p, ""), p.SetImports(p.Imports) }
	for _, c := range book {
		_, err := k.execute(c)
		require.NoError(b, err)
	}

	book[0].Text = "func f0() int { return 1 }"
	for b.Loop() {
		k.SetNotebook(book)
		r, err := k.execute(book[len(book)-1])
		require.NoError(b, err)
		require.Len(b, r.Notes, 1)
	}
}
