package cells

import (
	"cmp"
	"fmt"
	"go/token"
	"slices"
	"strings"
)

// A Memory holds the imports and declarations that the kernel remembers. Its methods return a new
// one, so that a cell that does not compile leaves no trace. The zero value is empty.
type Memory struct {
	imports      []Import
	declarations []*Declaration // in the order of a program
}

// A Run identifies one execution of a cell.
type Run struct {
	Number int    // as in [3] beside the cell
	ID     string // the same whenever that cell runs, even after an edit
}

// kinds are the kinds of declarations, in the order of a program.
var kinds = []token.Token{token.IMPORT, token.TYPE, token.CONST, token.VAR, token.FUNC}

// With returns the memory after a cell, or the [*Error] with which the kernel refuses the cell. The
// cell's own declarations never replace each other, so the compiler reports a duplicate.
func (m Memory) With(x *Syntax, run Run) (Memory, error) {
	if err := cmp.Or(x.checkDirectives(), x.checkImports()); err != nil {
		return m, err
	}

	own := x.Declarations(run.Number)
	keys := replacedKeys(own)
	for _, d := range own {
		d.origin = run.ID
	}

	next := Memory{imports: slices.Clone(m.imports)}
	for _, i := range Imports(x.File) {
		hasKey := func(old Import) bool { return old.Key() == i.Key() }
		next.imports = append(slices.DeleteFunc(next.imports, hasKey), i)
	}
	for _, kind := range kinds {
		merged := merge(ofKind(m.declarations, kind), ofKind(own, kind), keys, run.ID)
		next.declarations = append(next.declarations, merged...)
	}

	main := x.statements(run.Number)
	if main != nil {
		main.origin = run.ID
		main.needs = next.namesUsedBy(main)
	}
	m.setGraders(own, main)
	return next, nil
}

// WithoutCell returns the memory after the cell with that ID has been deleted. Its init functions
// and blank variables go, since they would run twice if the cell were pasted elsewhere.
func (m Memory) WithoutCell(id string) Memory {
	m.declarations = slices.DeleteFunc(slices.Clone(m.declarations), func(d *Declaration) bool {
		return d.origin == id && d.nameless && d.Kind != token.IMPORT
	})
	return m
}

// Around returns what is remembered, without the declarations that an unfinished cell would replace.
func (m Memory) Around(x *Syntax) (imports []Import, declarations []*Declaration) {
	keys := replacedKeys(x.Declarations(0))
	for _, d := range m.declarations {
		if rest := d.without(func(key string) bool { return keys[key] }); rest != nil {
			declarations = append(declarations, rest)
		}
	}
	return m.imports, declarations
}

// replacedKeys returns the keys of the earlier declarations that a cell's own replace.
func replacedKeys(own []*Declaration) map[string]bool {
	keys := map[string]bool{}
	for _, d := range own {
		for _, key := range d.Keys {
			keys[key] = !d.nameless || !d.IsInit() // two cells may have equal init functions
		}
	}
	return keys
}

func ofKind(list []*Declaration, kind token.Token) []*Declaration {
	return slices.DeleteFunc(slices.Clone(list), func(d *Declaration) bool { return d.Kind != kind })
}

// merge adds a cell's declarations of one kind to the old ones. Their order decides that of
// initializers, init functions and tests. keys are all that the cell with that ID declares.
func merge(old, own []*Declaration, keys map[string]bool, id string) []*Declaration {
	known := map[string]bool{}
	var places []int // of the declarations that are replaced
	at := len(old)
	for i, d := range old {
		known[d.Keys[0]] = true
		if d.origin == id {
			at = i + 1
		}
		old[i] = d.after(keys, id)
		if old[i] == nil {
			places = append(places, i)
		}
	}

	// Declarations that only replace others take their places. If one is new, they all go where
	// their cell's were, or last.
	isNew := func(d *Declaration) bool { return !d.nameless && !known[d.Keys[0]] }
	if len(own) > len(places) || slices.ContainsFunc(own, isNew) {
		old = slices.Insert(old, at, own...)
	} else {
		for i, d := range own {
			old[places[i]] = d
		}
	}
	return slices.DeleteFunc(old, func(d *Declaration) bool { return d == nil })
}

// after returns what is left of d once the cell with that ID has declared some keys, or nil.
func (d *Declaration) after(keys map[string]bool, id string) *Declaration {
	isDeclared := func(key string) bool { return keys[key] }
	switch {
	case d.Kind == token.CONST && d.origin != id:
		return d.without(isDeclared)
	case slices.ContainsFunc(d.Keys, isDeclared):
		return nil
	case d.nameless && d.origin == id: // no later name could replace it
		return nil
	}
	return d
}

// An Entry is a line of %ls.
type Entry struct {
	Kind token.Token
	Key  string
}

// List returns what is remembered.
func (m Memory) List() (entries []Entry) {
	for _, i := range m.imports {
		entries = append(entries, Entry{token.IMPORT, i.Key()})
	}
	for _, d := range m.declarations {
		for _, key := range d.Keys {
			entries = append(entries, Entry{d.Kind, key})
		}
	}
	return entries
}

// Without is %rm. It also returns what it has removed. The key init, _ or C stands for every
// nameless declaration of that sort, and main for the statements that grade answers.
func (m Memory) Without(key string) (_ Memory, removed []Entry) {
	if key == "main" && slices.ContainsFunc(m.declarations, isGraded) {
		return m.withoutGraders(), []Entry{{token.FUNC, key}}
	}
	if i := slices.IndexFunc(m.imports, func(i Import) bool { return i.Key() == key }); i >= 0 {
		m.imports = slices.Delete(slices.Clone(m.imports), i, i+1)
		return m, []Entry{{token.IMPORT, key}}
	}

	next := Memory{imports: m.imports}
	for _, d := range m.declarations {
		rest := d.without(func(own string) bool {
			return own == key || (d.nameless && strings.HasPrefix(own, key+"~"))
		})
		if rest != d {
			removed = append(removed, Entry{d.Kind, key})
		}
		if rest != nil {
			next.declarations = append(next.declarations, rest)
		}
	}
	return next, removed
}

// refusedDirectives has the advice for each directive that has no meaning in a program which is put
// together from several cells, in another directory.
var refusedDirectives = map[string]string{
	"//go:embed": "use os.ReadFile",
	"//go:debug": "use %env GODEBUG",
}

func (x *Syntax) checkDirectives() error {
	for _, group := range x.File.Comments {
		for _, c := range group.List {
			name := strings.Fields(c.Text)[0]
			if advice, ok := refusedDirectives[name]; ok {
				message := fmt.Sprintf("a cell cannot have %s; %s", name, advice)
				return &Error{Line: x.Line(c.Pos()), Message: message}
			}
		}
	}
	return nil
}

// checkImports refuses two imports of one name, as Go does. The second would replace the first.
func (x *Syntax) checkImports() error {
	paths := map[string]string{}
	for _, i := range Imports(x.File) {
		if other, ok := paths[i.Key()]; ok && other != i.Path {
			line := 1 + strings.Count(x.Code[:max(0, strings.Index(x.Code, i.Path+`"`))], "\n")
			message := fmt.Sprintf("the imports %q and %q are both called %s; give one another name",
				other, i.Path, i.Key())
			return &Error{Line: line, Message: message}
		}
		paths[i.Key()] = i.Path
	}
	return nil
}
