package cells

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// An Import is an import declaration. Name is empty unless the declaration has one.
type Import struct{ Name, Path string }

// Imports returns the imports of a file, other than "C", which is a [Declaration].
func Imports(file *ast.File) []Import {
	var list []Import
	for _, spec := range file.Imports {
		var i Import
		i.Path, _ = strconv.Unquote(spec.Path.Value) // the parser has checked it
		if spec.Name != nil {
			i.Name = spec.Name.Name
		}
		if i.Path != "C" {
			list = append(list, i)
		}
	}
	return list
}

// String returns the import as it is written after the keyword.
func (i Import) String() string { return strings.TrimSpace(i.Name + " " + strconv.Quote(i.Path)) }

var (
	majorVersion = regexp.MustCompile(`(/v([2-9]|[1-9]\d+)|\.v\d+)$`)
	leadingWord  = regexp.MustCompile(`^[\pL\pN_]*`)
)

// Key returns the name under which the kernel remembers the import. A later import with the same
// key replaces it, as "html/template" replaces "text/template".
func (i Import) Key() string {
	if i.Name == "." || i.Name == "_" {
		return i.Name + "~" + i.Path
	}
	base := path.Base(majorVersion.ReplaceAllString(i.Path, ""))
	return cmp.Or(i.Name, strings.TrimPrefix(base, "go-"))
}

// Identifier returns the name that the import declares. Where the path would mislead, goimports
// sets Name.
func (i Import) Identifier() string { return cmp.Or(i.Name, leadingWord.FindString(i.Key())) }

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

// SetImports gives the program the imports that goimports has chosen for it. It fails if goimports
// has picked one at random, or if one would change what another cell's declaration means.
func (p *Program) SetImports(chosen []Import) error {
	implied := map[string]string{}
	for _, i := range chosen {
		if err := cmp.Or(p.checkTwins(i), p.checkSwap(i)); err != nil {
			return err
		}
		// The members that both versions of math/rand have do the same.
		if !slices.Contains(p.Imports, i) && !strings.HasPrefix(i.Path, "math/rand") {
			implied[i.Identifier()] = i.Path
		}
	}

	p.record.implied = implied
	p.Imports = chosen
	return nil
}

func (p *Program) checkTwins(i Import) error {
	name := i.Identifier()
	twin := twins[name]
	if !slices.Contains(twin.paths, i.Path) || slices.Contains(p.Imports, i) {
		return nil
	}

	var code strings.Builder
	for piece := range p.Pieces() {
		code.WriteString(piece.Text)
	}
	decides := func(member string) bool { return !slices.Contains(strings.Fields(twin.members), member) }
	if slices.ContainsFunc(packageMembers(code.String(), name), decides) {
		return nil
	}
	return fmt.Errorf("%s could be %q or %q; import the one that you mean",
		name, twin.paths[0], twin.paths[1])
}

// checkSwap refuses an import whose name is another package in a declaration of another cell. A
// program is one file, so the name cannot be both.
func (p *Program) checkSwap(i Import) error {
	name := i.Identifier()
	log := p.scope.importLog
	var changes []int // the entries of log that have the name
	for at, other := range log {
		if other.Identifier() == name {
			changes = append(changes, at)
		}
	}

	for _, d := range p.scope.definitions {
		if d.Declaration == nil || d.record == p.record || !d.Uses[name] {
			continue
		}

		// The package is the one imported above d, or else the one that goimports chose for d. If
		// there is neither, the importing cell has run again since, and is the next to import it.
		var meant string
		seen, _ := slices.BinarySearch(changes, d.importsSeen)
		if seen > 0 {
			meant = log[changes[seen-1]].Path
		}
		meant = cmp.Or(meant, d.record.implied[name])
		if meant == "" && seen < len(changes) {
			meant = log[changes[seen]].Path
		}

		if meant != "" && meant != i.Path && packageMembers(d.Text, name) != nil {
			return fmt.Errorf("%s is %q in %s, so it cannot also be %q; "+
				"import one of them under another name, as in: import %[1]s2 %[4]q",
				name, meant, d.DisplayName(), i.Path)
		}
	}
	return nil
}

// packageMembers returns the members that some declarations select from the package of that name.
// Like goimports, it does not count those of a variable.
func packageMembers(code, name string) (members []string) {
	file, _ := parser.ParseFile(token.NewFileSet(), "", packageClause+code, 0)
	for n := range ast.Preorder(file) {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		if x, ok := selector.X.(*ast.Ident); ok && x.Name == name && x.Obj == nil {
			members = append(members, selector.Sel.Name)
		}
	}
	return members
}
