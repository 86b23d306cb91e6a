package grading

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/ipynb"
	"logbook/internal/notebook/nbtest"
)

// The tags of the cells that students do not get.
const (
	SolutionTag = "solution"
	HiddenTag   = "hidden"
)

// A Cell is a cell of any type, with as much of its Go code as can be parsed.
type Cell struct {
	ipynb.Cell
	Declarations []*Declaration

	number               int // among all cells, from 1, as in JupyterLab's status bar
	step                 int // among the cells that have code, as package nbtest counts; or 0
	isSolution, isHidden bool
	commands             []cells.Command // a cell such as %%bash is one command
	imports              []cells.Import
	main                 *cells.Syntax // nil if it has no statements
	mainError            string        // why its statements do not parse
}

func (c *Cell) isHandedOut() bool { return !c.isSolution && !c.isHidden }

// declares reports whether the cell has a declaration with one of some keys.
func (c *Cell) declares(keys map[string]bool) bool {
	return slices.ContainsFunc(c.Declarations, func(d *Declaration) bool { return keys[d.Keys[0]] })
}

// A Declaration is a top-level declaration in a cell.
type Declaration struct {
	*cells.Declaration
	tokens      string // its code without layout and comments
	syntaxError string // if it is set, Node is nil
}

// Name returns the declared name, which for a method follows that of its type.
func (d *Declaration) Name() string { return displayName(d.Keys[0]) }

// describe returns the name for one of d's keys, or the place of a declaration without a name.
func (d *Declaration) describe(key string) string {
	if d.Names == nil && d.Receiver == "" {
		word, _, _ := strings.Cut(key, "~")
		return fmt.Sprintf("%s in cell %d", word, d.Cell)
	}
	return displayName(key)
}

func displayName(key string) string { return strings.Replace(key, "~", ".", 1) }

// MentionsYourTurn reports whether the declaration's code uses lab.YourTurn.
func (d *Declaration) MentionsYourTurn() bool { return cells.MentionsYourTurn(d.Uses) }

// ReadCells returns all cells of a notebook.
func ReadCells(n *ipynb.Notebook) (list []*Cell) {
	inits, steps := map[string]int{}, 0
	for i, source := range n.Cells {
		c := &Cell{
			Cell: source, number: i + 1,
			isSolution: source.HasTag(SolutionTag), isHidden: source.HasTag(HiddenTag),
		}
		list = append(list, c)
		if c.HasCode() {
			steps++
			c.step = steps
			c.read()
		}

		// As in the kernel, equal init functions all run.
		for _, d := range c.Declarations {
			if key := d.Keys[0]; strings.HasPrefix(key, "init~") {
				d.Keys = []string{key + strings.Repeat("'", inits[key])}
				inits[key]++
			}
		}
	}
	return list
}

func (c *Cell) read() {
	switch words, _ := cells.CellMagic(c.Text()); {
	case c.HasTag("skip-execution"):
	case words != nil:
		c.commands = []cells.Command{{Text: c.Text()}}
	default:
		c.commands = cells.Split(c.Text()).Commands
		if err := c.add(c.Text()); err != nil {
			c.addInParts(c.Text())
		}
	}
}

func (c *Cell) add(text string) error {
	x, err := cells.Split(text).Parse()
	if err != nil {
		return err
	}

	c.imports = append(c.imports, cells.Imports(x.File)...)
	for _, d := range x.Declarations(c.number) {
		c.Declarations = append(c.Declarations, &Declaration{Declaration: d, tokens: nbtest.Tokens(d.Text)})
	}
	if x.Main != nil {
		c.main = x
	}
	return nil
}

var (
	partStart = regexp.MustCompile(`(?m)^(?:(?:func|type|var|const|import)\b|%%)`)
	// declarationHead matches the start of a declaration: the type of a method, and the name.
	declarationHead = regexp.MustCompile(
		`^(?:func|type|var|const)\s+(?:\((?:\w+\s+)?\*?(\w+)[^)]*\)\s*)?([\pL_][\pL\d_]*)`)
)

// addInParts parses each declaration by itself, so that a syntax error costs only its own.
func (c *Cell) addInParts(text string) {
	const maxParts = 200
	starts := partStart.FindAllStringIndex(text, maxParts)
	for i, start := range starts {
		part := text[start[0]:]
		isMain := strings.HasPrefix(part, "%%")
		if i+1 < len(starts) && !isMain {
			part = text[start[0]:starts[i+1][0]]
		}

		linesAbove := strings.Count(text[:start[0]], "\n")
		err := c.add(strings.Repeat("\n", linesAbove) + part)
		if isMain {
			if err != nil {
				c.mainError = fmt.Sprintf("cell %d, %v", c.number, err)
			}
			return
		}
		if head := declarationHead.FindStringSubmatch(part); err != nil && head != nil {
			d := &cells.Declaration{Receiver: head[1], Cell: c.number, Line: linesAbove + 1, Text: part}
			d.Keys = []string{strings.TrimPrefix(head[1]+"~"+head[2], "~")}
			d.Uses = map[string]bool{"YourTurn": strings.Contains(nbtest.Tokens(part), " YourTurn\n")}
			c.Declarations = append(c.Declarations, &Declaration{
				Declaration: d, tokens: nbtest.Tokens(part),
				syntaxError: fmt.Sprintf("cell %d, %v", c.number, err),
			})
		}
	}
}

// statements returns the statements of the cell's main function.
func (c *Cell) statements() []ast.Stmt {
	if c.main == nil {
		return nil
	}
	return c.main.Main.Body.List
}

func (c *Cell) tokens(s ast.Stmt) string { return nbtest.Tokens(c.main.Text(s)) }

// mainAsFunction returns a cell's statements as a function that nothing calls, or nil.
func (c *Cell) mainAsFunction() *Declaration {
	d := &cells.Declaration{Keys: []string{fmt.Sprint("main~", c.number)}, Cell: c.number}
	if x := c.main; x != nil {
		d.Text, d.Line, d.Uses = "func _() "+x.Text(x.Main.Body), x.Line(x.Main.Body.Pos()), cells.Uses(x.Main.Body)
	} else if c.mainError == "" {
		return nil
	}
	return &Declaration{Declaration: d, tokens: nbtest.Tokens(d.Text), syntaxError: c.mainError}
}

// A scope holds every version of the declarations in some cells.
type scope struct {
	versions map[string][]*Declaration // by key, in the order of the cells
	last     map[string]*Declaration   // the last of those versions
	keys     []string                  // in the order of their first versions
	imports  []cells.Import
	cells    []*Cell
	actions  map[string]bool // the texts of the commands, and the tokens of the statements
}

func newScope(list []*Cell, includes func(*Cell) bool) *scope {
	s := &scope{versions: map[string][]*Declaration{}, last: map[string]*Declaration{}, actions: map[string]bool{}}
	for _, c := range list {
		if !includes(c) {
			continue
		}
		s.cells = append(s.cells, c)
		s.imports = withImports(s.imports, c.imports)
		for _, command := range c.commands {
			s.actions[command.Text] = true
		}
		for _, statement := range c.statements() {
			s.actions[c.tokens(statement)] = true
		}

		for _, d := range c.Declarations {
			for _, key := range d.Keys {
				if s.versions[key] == nil {
					s.keys = append(s.keys, key)
				}
				s.versions[key], s.last[key] = append(s.versions[key], d), d
			}
		}
	}
	return s
}

// has reports whether some version of a declaration has the same code as d.
func (s *scope) has(key string, d *Declaration) bool {
	return slices.ContainsFunc(s.versions[key], func(own *Declaration) bool { return own.tokens == d.tokens })
}

// withImports returns both lists of imports. As in the kernel, a later one replaces its namesake.
func withImports(earlier, later []cells.Import) []cells.Import {
	all := slices.Clone(earlier)
	for _, i := range later {
		all = slices.DeleteFunc(all, func(old cells.Import) bool { return old.Key() == i.Key() })
		all = append(all, i)
	}
	return all
}
