package cells

import (
	"cmp"
	"go/token"
	"slices"
	"strings"
)

// A scope is the imports and declarations that are in force after some records.
type scope struct {
	imports []Import
	// importLog has every change of imports, in order. An import that %rm removed has only a Name.
	importLog   []Import
	definitions []*definition
	byKey       map[string][]*definition
}

// A definition is a declaration in a scope.
type definition struct {
	*Declaration // what is left of it; nil once it has been replaced or removed
	record       *Record
	position     position
	importsSeen  int // the length of importLog after its cell's imports
	grader       *grader
}

// A position orders the declarations of one kind.
type position struct{ place, index int }

func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.place, other.place), cmp.Compare(p.index, other.index))
}

// kinds are the kinds of declarations, in the order of a program.
var kinds = []token.Token{token.IMPORT, token.TYPE, token.CONST, token.VAR, token.FUNC}

func compareKinds(a, b token.Token) int { return slices.Index(kinds, a) - slices.Index(kinds, b) }

// add merges a cell's record. Its own declarations never replace each other, so the compiler reports
// a duplicate.
func (s *scope) add(r placedRecord) {
	for _, i := range r.Imports {
		s.addImport(i)
	}

	own := make([]*definition, len(r.Declarations))
	hasNewName := map[token.Token]bool{}
	for i, d := range r.Declarations {
		own[i] = &definition{
			Declaration: d, record: r.Record, position: position{r.place, i}, importsSeen: len(s.importLog),
		}
		old := s.lookup(d.Keys[0])
		if old != nil && old.Kind == d.Kind && old.Keys[0] == d.Keys[0] {
			own[i].grader = old.grader
		} else if !d.nameless {
			hasNewName[d.Kind] = true
		}
	}

	// If a cell only redefines, its declarations are initialized where the old ones were.
	for kind, vacated := range s.replace(r.Declarations) {
		ofKind := slices.DeleteFunc(slices.Clone(own), func(d *definition) bool { return d.Kind != kind })
		slices.SortFunc(vacated, position.compare)
		if hasNewName[kind] || len(ofKind) > len(vacated) || vacated[0].place > r.place {
			continue
		}
		for i, d := range ofKind {
			d.position = vacated[i]
		}
	}

	s.definitions = append(s.definitions, own...)
	for _, d := range own {
		for _, key := range d.Keys {
			s.byKey[key] = append(s.byKey[key], d)
		}
	}
	s.setGrader(own, r.main)
}

func (s *scope) addImport(i Import) {
	if at := slices.Index(s.imports, i); at >= 0 {
		s.imports = append(slices.Delete(s.imports, at, at+1), i)
		return
	}

	key := i.Key()
	s.imports = slices.DeleteFunc(s.imports, func(old Import) bool { return old.Key() == key })
	s.imports = append(s.imports, i)
	s.importLog = append(s.importLog, i)
}

// lookup returns the definition of a key, or nil.
func (s *scope) lookup(key string) *definition {
	for _, d := range s.byKey[key] {
		if d.Declaration != nil {
			return d
		}
	}
	return nil
}

// replace removes what some declarations redefine, and returns the positions that are now free.
// Variables that one call initializes go together, but the other constants of a block stay.
func (s *scope) replace(own []*Declaration) (vacated map[token.Token][]position) {
	vacated = map[token.Token][]position{}
	for _, d := range own {
		if d.nameless && d.RunsAtStart() {
			continue // as in one file, equal init functions or blank variables both run
		}
		for _, key := range d.Keys {
			for _, old := range s.byKey[key] {
				if old.Declaration == nil {
					continue
				}

				kind := old.Kind
				old.Declaration = old.without(func(k string) bool { return k == key || kind != token.CONST })
				if old.Declaration == nil {
					vacated[kind] = append(vacated[kind], old.position)
				}
			}
			delete(s.byKey, key)
		}
	}
	return vacated
}

// remove is %rm.
func (s *scope) remove(key string) (removed []Entry) {
	if key == "main" && s.removeGraders() {
		return []Entry{{token.FUNC, key}}
	}
	if i := slices.IndexFunc(s.imports, func(i Import) bool { return i.Key() == key }); i >= 0 {
		s.importLog = append(s.importLog, Import{Name: s.imports[i].Identifier()})
		s.imports = slices.Delete(s.imports, i, i+1)
		return []Entry{{token.IMPORT, key}}
	}

	key = strings.Replace(key, ".", "~", 1) // a method, as Go and the kernel's notes write it
	prefix := key + "~"
	for _, d := range s.definitions {
		matches := func(k string) bool { return k == key || (d.nameless && strings.HasPrefix(k, prefix)) }
		if d.Declaration != nil && slices.ContainsFunc(d.Keys, matches) {
			removed = append(removed, Entry{d.Kind, key})
			d.Declaration = d.without(matches)
		}
	}
	delete(s.byKey, key)
	slices.SortFunc(removed, func(a, b Entry) int { return compareKinds(a.Kind, b.Kind) })
	return removed
}

// inOrder returns the definitions that are in force, in the order of a program.
func (s *scope) inOrder() []*definition {
	isGone := func(d *definition) bool { return d.Declaration == nil }
	list := slices.DeleteFunc(slices.Clone(s.definitions), isGone)
	slices.SortFunc(list, func(a, b *definition) int {
		return cmp.Or(compareKinds(a.Kind, b.Kind), a.position.compare(b.position))
	})
	return list
}
