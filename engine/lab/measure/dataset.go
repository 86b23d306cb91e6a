package measure

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"logbook/engine/internal/figure"
	"logbook/engine/replica"
)

// dataset is a user's slice, seen as rows and columns.
type dataset struct {
	rows    reflect.Value
	columns []column
}

// column is a field of the rows. If they are not structs, the only column is the whole row.
type column struct {
	name  string // such as Lost, or Before.Lost for a field of a field
	unit  string
	typ   reflect.Type // without pointers
	index []int        // as in reflect.StructField
}

func newDataset[T any](rows []T) dataset {
	d := dataset{rows: reflect.ValueOf(rows)}

	t := dereferenceType(reflect.TypeFor[T]())
	if t.Kind() == reflect.Struct && !isOpaque(t) {
		d.addColumns(column{typ: t}, nil)
	} else {
		d.columns = []column{{name: "value", typ: t}}
	}
	return d
}

// addColumns adds the fields of a struct, and those of the structs in it.
func (d *dataset) addColumns(parent column, enclosing []reflect.Type) {
	enclosing = append(enclosing, parent.typ)
	for field := range parent.typ.Fields() {
		c := column{
			name: parent.name + field.Name, unit: field.Tag.Get("unit"),
			typ: dereferenceType(field.Type), index: slices.Concat(parent.index, field.Index),
		}

		switch {
		case field.Name == "_":
		case c.typ.Kind() != reflect.Struct || isOpaque(c.typ) || slices.Contains(enclosing, c.typ):
			d.columns = append(d.columns, c)
		case field.Anonymous:
			c.name = parent.name
			d.addColumns(c, enclosing)
		default:
			c.name += "."
			d.addColumns(c, enclosing)
		}
	}
}

// isOpaque reports whether a struct is shown by its String method, as a time.Time is.
func isOpaque(t reflect.Type) bool {
	for field := range t.Fields() {
		if field.IsExported() {
			return false
		}
	}
	return reflect.PointerTo(t).Implements(reflect.TypeFor[fmt.Stringer]())
}

func dereferenceType(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// column returns the column with the given name. As in Go, a field hides an embedded one.
func (d dataset) column(name string) column {
	var found []column
	var names []string
	for _, c := range d.columns {
		names = append(names, c.name)
		if c.name == name {
			found = append(found, c)
		}
	}

	if len(found) == 0 {
		panic(fmt.Sprintf("measure: the rows have no field %q; use one of %s", name, strings.Join(names, ", ")))
	}
	return slices.MinFunc(found, func(a, b column) int { return len(a.index) - len(b.index) })
}

func (d dataset) selectColumns(names []string) (columns []column) {
	for _, name := range names {
		columns = append(columns, d.column(name))
	}
	return columns
}

// value returns one field of one row, or nil if a nil pointer is in the way.
func (d dataset) value(row int, c column) any {
	v := reflect.Indirect(d.rows.Index(row))
	for _, i := range c.index {
		if !v.IsValid() {
			return nil
		}
		v = reflect.Indirect(v.Field(i))
	}
	if !v.IsValid() {
		return nil
	}

	// Only a pointer reaches an unexported field, and a String method with a pointer receiver.
	pointer := reflect.NewAt(v.Type(), v.Addr().UnsafePointer())
	value := pointer.Elem().Interface()
	if _, ok := value.(fmt.Stringer); !ok && !isNumber(c.typ) {
		if s, ok := pointer.Interface().(fmt.Stringer); ok {
			return s
		}
	}
	return value
}

func isNumber(t reflect.Type) bool { return reflect.Int <= t.Kind() && t.Kind() <= reflect.Float64 }

func (c column) isDuration() bool { return c.typ == reflect.TypeFor[time.Duration]() }

// isQuantity tells numbers and durations from enumerations, whose String methods return words.
func (c column) isQuantity() bool {
	return c.isDuration() || isNumber(c.typ) && !c.typ.Implements(reflect.TypeFor[fmt.Stringer]())
}

// formatValue returns the text of a table's cell, or of a part of a label.
func formatValue(value any) string {
	switch v := value.(type) {
	case nil:
		return "nil"
	case replica.Acks:
		return v.Setting()
	case time.Duration:
		return figure.Duration(v)
	case []time.Duration:
		return figure.Durations(v)
	case Times:
		return figure.Durations(v)
	case time.Time:
		return v.Format("2006-01-02 15:04:05.999999999Z07:00")
	case []byte:
		return fmt.Sprintf("%q", v)
	case fmt.Stringer, error:
		return fmt.Sprint(v)
	}

	switch v := reflect.ValueOf(value); v.Kind() {
	case reflect.Float32, reflect.Float64:
		return strings.ReplaceAll(figure.Number(v.Float()), ",", "") // like the integers beside it
	case reflect.Func, reflect.Chan: // their addresses vary
		return v.Type().String()
	}
	return fmt.Sprint(value)
}

// label names a row by some of its fields, such as "acks=all, MinISR=2". Text speaks for itself.
func (d dataset) label(row int, columns []column) string {
	var parts []string
	for _, c := range columns {
		text := cmp.Or(formatValue(d.value(row, c)), `""`)
		if c.isQuantity() || c.typ.Kind() == reflect.Bool {
			text = c.name + "=" + text
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// group is the rows that have the same label.
type group struct {
	label string
	rows  []int
}

// maxGroups is the number of lines that color and dashes tell apart.
const maxGroups = 12

// groupBy returns the groups in the order of their first rows.
func (d dataset) groupBy(names []string) (groups []group) {
	columns := d.selectColumns(names)
	for row := range d.rows.Len() {
		label := d.label(row, columns)
		i := slices.IndexFunc(groups, func(g group) bool { return g.label == label })
		if i < 0 {
			i = len(groups)
			groups = append(groups, group{label: label})
		}
		if i == maxGroups {
			panic(fmt.Sprintf("measure: the rows have over %d different values of %s, "+
				"which is more lines than a chart can tell apart; draw fewer", maxGroups, strings.Join(names, ", ")))
		}
		groups[i].rows = append(groups[i].rows, row)
	}
	return groups
}
