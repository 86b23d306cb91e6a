package cells

import (
	"go/token"
)

// A Memory is the records that a cell runs with. Of two definitions of a name, the one in the later
// record wins. Its methods return a new Memory, so that a cell that does not compile leaves no
// trace. The zero value is empty.
type Memory struct {
	records []placedRecord
	places  int // how many have been given out
}

// A placedRecord has the place of its cell, which decides the order of initializers, init functions
// and tests.
type placedRecord struct {
	*Record
	place int
}

// Then returns the memory after some records of different cells. A record replaces the earlier one
// of its cell, and keeps that one's place.
func (m Memory) Then(records ...*Record) Memory {
	added := make([]placedRecord, len(records))
	index := map[string]int{}
	for i, r := range records {
		added[i] = placedRecord{r, m.places + i}
		index[r.ID] = i
	}

	next := Memory{places: m.places + len(records)}
	for _, old := range m.records {
		if i, ok := index[old.ID]; ok && old.ID != "" {
			added[i].place = old.place
		} else {
			next.records = append(next.records, old)
		}
	}
	next.records = append(next.records, added...)
	return next
}

// With returns the memory after a cell, or the [*Error] with which the kernel refuses the cell.
func (m Memory) With(x *Syntax, run Run) (Memory, error) {
	r, err := x.Record(run)
	if err != nil {
		return m, err
	}
	return m.Then(r), nil
}

// Without is %rm, with a key as for [Removal]. It also returns what it has removed.
func (m Memory) Without(key string) (_ Memory, removed []Entry) {
	return m.Then(Removal(key)), m.merge().remove(key)
}

// Around returns what is remembered, without the declarations that an unfinished cell would replace.
func (m Memory) Around(x *Syntax) (imports []Import, declarations []*Declaration) {
	s := m.merge()
	s.replace(x.Declarations(0))
	for _, d := range s.inOrder() {
		declarations = append(declarations, d.Declaration)
	}
	return s.imports, declarations
}

// An Entry is a line of %ls.
type Entry struct {
	Kind token.Token
	Key  string
}

// List returns what is remembered.
func (m Memory) List() (entries []Entry) {
	s := m.merge()
	for _, i := range s.imports {
		entries = append(entries, Entry{token.IMPORT, i.Key()})
	}
	for _, d := range s.inOrder() {
		for _, key := range d.Keys {
			entries = append(entries, Entry{d.Kind, key})
		}
	}
	return entries
}

// merge returns what is in force after all records, in time proportional to their size.
func (m Memory) merge() *scope {
	s := &scope{byKey: map[string][]*definition{}}
	for _, r := range m.records {
		if r.removes != "" {
			s.remove(r.removes)
		} else {
			s.add(r)
		}
	}
	return s
}
