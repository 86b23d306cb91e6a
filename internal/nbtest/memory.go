package nbtest

import (
	"cmp"
	"go/token"
	"maps"
	"slices"
	"strings"
)

// memory holds the imports and declarations that the kernel remembers, under the kernel's keys.
type memory struct {
	imports      map[string]Import
	declarations map[memoryKey]*declaration
	history      history
}

type memoryKey struct {
	kind token.Token
	key  string
}

func newMemory() memory {
	return memory{imports: map[string]Import{}, declarations: map[memoryKey]*declaration{}}
}

// remember returns a copy of m with a cell, or the error with which the kernel refuses the cell.
func (m memory) remember(x *syntax, c *cell) (memory, error) {
	own := x.declarations(c.number)
	if err := x.check(c.text, own); err != nil {
		return m, err
	}

	m = m.with(Imports(x.file), own)
	var err error
	m.history, err = m.history.with(Imports(x.file), own, slices.Collect(maps.Values(m.imports)), m.sorted())
	return m, err
}

// importList returns the imports that the kernel starts a program with.
func (m memory) importList() []Import {
	return slices.AppendSeq(m.history.blankImports(), maps.Values(m.imports))
}

// with returns a copy of m with the imports and declarations of a cell.
func (m memory) with(imports []Import, declarations []*declaration) memory {
	m.imports = maps.Clone(m.imports)
	m.declarations = maps.Clone(m.declarations)
	for _, i := range imports {
		m.imports[i.key()] = i
	}
	for _, d := range declarations {
		for _, key := range d.keys {
			// Variables that one call initializes are forgotten together.
			if old := m.declarations[memoryKey{token.VAR, key}]; d.kind == token.VAR && old != nil && old != d {
				maps.DeleteFunc(m.declarations, func(_ memoryKey, other *declaration) bool { return other == old })
			}
			m.declarations[memoryKey{d.kind, key}] = d
		}
	}
	return m
}

// remove is %rm.
func (m memory) remove(key string) {
	if _, ok := m.imports[key]; ok {
		delete(m.imports, key)
		return
	}
	for _, kind := range []token.Token{token.CONST, token.TYPE, token.VAR, token.FUNC} {
		if m.declarations[memoryKey{kind, key}] != nil {
			delete(m.declarations, memoryKey{kind, key})
			return
		}
	}
}

// sorted returns the declarations in the kernel's order, which decides that of initializers, init functions and tests. A
// declaration of several names lives as long as its first.
func (m memory) sorted() []*declaration {
	var list []*declaration
	for at, d := range m.declarations {
		if at.key == d.keys[0] {
			list = append(list, d)
		}
	}
	kinds := []token.Token{token.TYPE, token.CONST, token.VAR, token.FUNC}
	slices.SortFunc(list, func(a, b *declaration) int {
		return cmp.Or(
			slices.Index(kinds, a.kind)-slices.Index(kinds, b.kind),
			m.history.place(a)-m.history.place(b),
			strings.Compare(a.keys[0], b.keys[0]))
	})
	return list
}
