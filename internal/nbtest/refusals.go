package nbtest

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// check returns an error for a cell that GoNB would silently turn into another program. text is
// the whole cell, and own are its declarations.
func (x *syntax) check(text string, own []*declaration) error {
	return cmp.Or(
		x.checkCommands(),
		x.checkPackageLines(text),
		x.checkDirectives(),
		x.checkConstants(),
		x.checkImportKeys(),
		x.checkMains(),
		checkKeys(own),
	)
}

// checkIgnored returns an error for a cell without Go code that asks the kernel to run some. The
// kernel builds nothing for it, so only the generator can object.
func (s *Source) checkIgnored() error {
	for _, c := range s.Commands {
		if name, _ := c.magic(); name == "exec" {
			return fmt.Errorf("line %d: GoNB ignores %s in a cell without Go code; "+
				"put a comment line above it", c.Line, c.Text)
		}
	}
	return nil
}

// around returns the innermost node or comment that starts above a line and ends below it, or nil.
func (x *syntax) around(line int) (innermost ast.Node) {
	spans := func(n ast.Node) bool { return x.line(n.Pos()) < line && line < x.line(n.End()) }
	for _, group := range x.file.Comments {
		for _, comment := range group.List {
			if spans(comment) {
				return comment
			}
		}
	}

	for _, decl := range x.file.Decls {
		ast.Inspect(decl, func(n ast.Node) bool {
			if _, isComment := n.(*ast.CommentGroup); n == nil || isComment || !spans(n) {
				return false
			}
			innermost = n
			return true
		})
	}
	return innermost
}

func (x *syntax) checkCommands() error {
	for _, c := range x.Commands {
		var place, advice string
		switch x.around(c.Line).(type) {
		case nil, *ast.GenDecl, *ast.BlockStmt, *ast.CaseClause, *ast.CommClause:
			continue
		case *ast.BasicLit:
			place, advice = "a raw string", "indent it, or use a quoted string"
		case *ast.Comment:
			place, advice = "a comment", "indent it"
		default:
			place, advice = "the middle of a statement", "indent it"
		}
		return fmt.Errorf("line %d is in %s, but GoNB takes it for a command, since it starts with %c; %s",
			c.Line, place, c.Text[0], advice)
	}
	return nil
}

var packageLine = regexp.MustCompile(`^package\s+[\pL\pN_]+\s*;?\s*(//.*|/\*.*\*/)?\s*$`)

func (x *syntax) checkPackageLines(text string) error {
	for i, line := range strings.Split(text, "\n") {
		if !strings.HasPrefix(line, "package") || x.continuesCommand(text, i+1) {
			continue
		}

		advice := "indent it"
		switch x.around(i + 1).(type) {
		case *ast.Comment:
			continue
		case *ast.BasicLit:
			advice = "indent it, or use a quoted string"
		default:
			if packageLine.MatchString(line) {
				continue
			}
		}
		return fmt.Errorf(`GoNB drops line %d, since it starts with "package"; %s`, i+1, advice)
	}
	return nil
}

// continuesCommand reports whether backslashes join a line to a command above it.
func (x *syntax) continuesCommand(text string, line int) bool {
	lines := strings.Split(text, "\n")
	for line--; line > 0 && strings.HasSuffix(lines[line-1], `\`); line-- {
		if slices.ContainsFunc(x.Commands, func(c Command) bool { return c.Line == line }) {
			return true
		}
	}
	return false
}

// droppedDirectives has the advice for each directive that changes a program, and that GoNB drops.
var droppedDirectives = map[string]string{
	"//go:embed": "use os.ReadFile",
	"//go:debug": "use %env GODEBUG",
}

func (x *syntax) checkDirectives() error {
	for _, group := range x.file.Comments {
		for _, c := range group.List {
			name := strings.Fields(c.Text)[0]
			if advice, ok := droppedDirectives[name]; ok {
				return fmt.Errorf("GoNB drops the %s of line %d; %s", name, x.line(c.Pos()), advice)
			}
		}
	}
	return nil
}

// checkConstants refuses what changes when GoNB gives each constant a line of its own.
func (x *syntax) checkConstants() error {
	for _, decl := range x.file.Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST {
			continue
		}

		paired := false
		for _, spec := range block.Specs {
			v := spec.(*ast.ValueSpec)
			paired = paired || len(v.Names) > 1
			if paired && (v.Values == nil || usesOf(v)["iota"]) {
				return fmt.Errorf("GoNB gives the constants of line %d wrong values, since a line of "+
					"their block declares several; give each series its own block", x.line(v.Pos()))
			}
		}
	}
	return nil
}

func (x *syntax) checkImportKeys() error {
	paths := map[string]string{}
	for _, i := range Imports(x.file) {
		if other, ok := paths[i.key()]; ok && other != i.Path && !i.isBlank() {
			return fmt.Errorf("GoNB keeps only one of the imports %q and %q; give one another name",
				other, i.Path)
		}
		paths[i.key()] = i.Path
	}
	return nil
}

func (x *syntax) checkMains() error {
	for _, decl := range x.file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f != x.main && f.Recv == nil && f.Name.Name == "main" {
			return fmt.Errorf("lines %d and %d both start a main function, and GoNB runs only the last; "+
				"split the cell", x.line(f.Pos()), x.line(x.main.Pos()))
		}
	}
	return nil
}

// checkKeys refuses declarations of one cell of which GoNB would remember only the last.
func checkKeys(own []*declaration) error {
	seen := map[memoryKey]*declaration{}
	for _, d := range own {
		for _, key := range d.keys {
			other := seen[memoryKey{d.kind, key}]
			seen[memoryKey{d.kind, key}] = d
			switch {
			case other == nil || key == "_":
			case other.receiver != d.receiver:
				return errSharedMethod(key, other.receiver, d.receiver)
			case key == "init":
				return fmt.Errorf("GoNB keeps only the last func init of lines %d and %d; "+
					"name them init_1, init_2 and so on", other.line, d.line)
			default:
				return fmt.Errorf("%s is redeclared in line %d of the same cell, after line %d; remove one",
					strings.Replace(key, "~", ".", 1), d.line, other.line)
			}
		}
	}
	return nil
}

func errSharedMethod(key, first, second string) error {
	_, method, _ := strings.Cut(key, "~")
	return fmt.Errorf("GoNB keeps only one of the methods %[2]s.%[1]s and %[3]s.%[1]s, since both types are "+
		"generic; rename one, give one a pointer receiver, or forget the first type with: %%rm %[2]s",
		method, first, second)
}

// twins are the packages of the standard library that share a name and some members. If a program
// uses only those members, goimports picks one of the two at random.
var twins = map[string]struct {
	paths   []string
	members string
}{
	"scanner": {[]string{"go/scanner", "text/scanner"}, "ScanComments Scanner"},
	"template": {
		[]string{"html/template", "text/template"},
		"FuncMap HTMLEscape HTMLEscapeString HTMLEscaper IsTrue JSEscape JSEscapeString JSEscaper " +
			"Must New ParseFS ParseFiles ParseGlob Template URLQueryEscaper",
	},
}

// checkGuesses returns an error if goimports has picked one of a program's imports at random. code
// is the program without its package clause.
func (h history) checkGuesses(imports []Import, code string) error {
	for _, i := range imports {
		name := i.identifier()
		twin := twins[name]
		if !slices.Contains(twin.paths, i.Path) || slices.Contains(h.Imports, i) {
			continue
		}

		isGuess := true
		for _, member := range packageMembers(code, name) {
			isGuess = isGuess && slices.Contains(strings.Fields(twin.members), member)
		}
		if isGuess {
			return fmt.Errorf("%s could be %q or %q; import the one that you mean",
				name, twin.paths[0], twin.paths[1])
		}
	}
	return nil
}
