package query

import "fmt"

// Limits on flattening one value. Every name repeats those of its enclosing objects, so the names can be far larger than
// the value.
const (
	maxFields    = 10_000
	maxNameBytes = 1 << 20
	// neverOversized is the size up to which a value cannot reach either limit.
	neverOversized = 4000
)

var errTooManyFields = fmt.Errorf("it has more than %d fields or %d MiB of field names", maxFields, maxNameBytes>>20)

// Field is a field of a record's value. Name is a valid column name for it.
type Field struct {
	Name  string
	Value Value
}

// Fields returns the fields of a value that is a JSON object, replacing nested objects by their own fields, down to a
// depth. It returns nil for any other value, beyond the limits on flattening, and if two fields have the same name,
// because a column holds one value.
func (r *Record) Fields(depth int) []Field {
	f := flattener{room: maxFields}
	if !f.flatten(r, depth) {
		return nil
	}
	seen := make(map[string]bool, len(f.fields))
	for _, field := range f.fields {
		if seen[field.Name] {
			return nil
		}
		seen[field.Name] = true
	}
	return f.fields
}

// flattener collects the fields of one value.
type flattener struct {
	fields    []Field
	room      int // the maximum number of fields
	nameBytes int
}

// flatten reports false if it stopped at a limit.
func (f *flattener) flatten(r *Record, depth int) bool {
	doc := r.valuePart().document()
	return doc == nil || doc[0] != '{' || f.add(nil, doc, min(depth, maxDepth))
}

func (f *flattener) add(prefix, object []byte, depth int) bool {
	for m := (members{data: object}); m.next(); {
		if len(f.fields) == f.room || f.nameBytes+len(prefix)+len(m.name) > maxNameBytes {
			return false
		}
		path, before := append(prefix, m.name...), len(f.fields)
		if m.value[0] == '{' && depth > 1 && !f.add(append(path, '.'), m.value, depth-1) {
			return false
		}
		if len(f.fields) > before {
			continue
		}
		name := string(path)
		if c := NewColumn(name); c.source != fromValue || c.path != name {
			name = "value." + name
		}
		f.fields = append(f.fields, Field{name, jsonValue(m.value)})
		f.nameBytes += len(path)
	}
	return true
}
