package grading

import (
	"fmt"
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

// A Cell is the Go code of a cell, or as much of it as can be parsed.
type Cell struct {
	Index        int // among all cells, from 0
	Declarations []*Declaration

	number               int // among the cells that have code, from 1
	isSolution, isHidden bool
	imports              []cells.Import
	main                 *cells.Syntax // nil if it has no statements
	mainError            string        // why its statements do not parse
}

func (c *Cell) isHandedOut() bool { return !c.isSolution && !c.isHidden }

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
		return fmt.Sprintf("%s in code cell %d", word, d.Cell)
	}
	return displayName(key)
}

func displayName(key string) string { return strings.Replace(key, "~", ".", 1) }

// MentionsYourTurn reports whether the declaration's code uses lab.YourTurn.
func (d *Declaration) MentionsYourTurn() bool { return cells.MentionsYourTurn(d.Uses) }

// ReadCells returns the cells that have code.
func ReadCells(n *ipynb.Notebook) (list []*Cell) {
	inits := map[string]int{}
	for i, source := range n.Cells {
		if !source.HasCode() {
			continue
		}
		c := &Cell{
			Index: i, number: len(list) + 1,
			isSolution: source.HasTag(SolutionTag), isHidden: source.HasTag(HiddenTag),
		}
		list = append(list, c)

		if words, _ := cells.CellMagic(source.Text()); words == nil && !source.HasTag("skip-execution") {
			c.read(source.Text())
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

func (c *Cell) read(text string) {
	if err := c.add(text); err != nil {
		c.addInParts(text)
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
				c.mainError = fmt.Sprintf("code cell %d, %v", c.number, err)
			}
			return
		}
		if head := declarationHead.FindStringSubmatch(part); err != nil && head != nil {
			d := &cells.Declaration{Receiver: head[1], Cell: c.number, Line: linesAbove + 1, Text: part}
			d.Keys = []string{strings.TrimPrefix(head[1]+"~"+head[2], "~")}
			d.Uses = map[string]bool{"YourTurn": strings.Contains(nbtest.Tokens(part), " YourTurn\n")}
			c.Declarations = append(c.Declarations, &Declaration{
				Declaration: d, tokens: nbtest.Tokens(part),
				syntaxError: fmt.Sprintf("code cell %d, %v", c.number, err),
			})
		}
	}
}

// statements returns a cell's statements as a function that nothing calls, or nil.
func (c *Cell) statements() *Declaration {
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
	keys     []string                  // in the order of their first versions
	methods  map[string][]string       // the keys of each type's methods
	imports  []cells.Import
	cells    []*Cell
}

func newScope(list []*Cell, includes func(*Cell) bool) *scope {
	s := &scope{versions: map[string][]*Declaration{}, methods: map[string][]string{}}
	for _, c := range list {
		if !includes(c) {
			continue
		}
		s.cells = append(s.cells, c)
		s.imports = withImports(s.imports, c.imports)

		for _, d := range c.Declarations {
			for _, key := range d.Keys {
				if s.versions[key] == nil {
					s.keys = append(s.keys, key)
				}
				if s.versions[key] == nil && d.Receiver != "" {
					s.methods[d.Receiver] = append(s.methods[d.Receiver], key)
				}
				s.versions[key] = append(s.versions[key], d)
			}
		}
	}
	return s
}

// last returns the last version of a declaration, or nil.
func (s *scope) last(key string) *Declaration {
	if versions := s.versions[key]; versions != nil {
		return versions[len(versions)-1]
	}
	return nil
}

// lastVersions returns the last version of each declaration, by key.
func (s *scope) lastVersions() map[string]*Declaration {
	versions := map[string]*Declaration{}
	for _, key := range s.keys {
		versions[key] = s.last(key)
	}
	return versions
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
