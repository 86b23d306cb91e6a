package measure

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/internal/durations"
	"logbook/engine/internal/figure"
	"logbook/engine/replica"
)

var durationType, durationsType = reflect.TypeFor[time.Duration](), reflect.TypeFor[[]time.Duration]()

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

	// endless, if set, is the bool beside a duration that says that the duration is only the start of
	// something that never ended. The duration's tag names it, as in `endless:"NeverResumed"`.
	endless *column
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

		if flag, ok := parent.typ.FieldByName(field.Tag.Get("endless")); ok {
			c.endless = &column{typ: flag.Type, index: slices.Concat(parent.index, flag.Index)}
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
	if c.endless != nil && d.value(row, *c.endless) == true {
		return durations.Forever
	}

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

func (c column) isDuration() bool { return c.typ == durationType }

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
		return durations.Format(v)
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
	case reflect.Slice:
		if v.CanConvert(durationsType) {
			return durations.Describe(v.Convert(durationsType).Interface().([]time.Duration))
		}
	case reflect.Func, reflect.Chan: // their addresses vary
		return v.Type().String()
	}
	return fmt.Sprint(value)
}

// formatExactly is formatValue without rounding.
func formatExactly(value any) string {
	switch v := reflect.ValueOf(value); {
	case !v.IsValid():
	case v.CanFloat():
		return strconv.FormatFloat(v.Float(), 'g', -1, v.Type().Bits())
	case v.Type() == durationType && value != durations.Forever, v.CanConvert(durationsType):
		return fmt.Sprint(value)
	}
	return formatValue(value)
}

// rowName names a row by some of its fields.
type rowName struct {
	key   string // equal for rows that agree in those fields
	label string // such as "acks=all, MinISR=2"
}

// nameRows rounds the numbers in a label, unless rows that differ would then have the same one.
func (d dataset) nameRows(fields []string) []rowName {
	columns := d.selectColumns(fields)
	names := make([]rowName, d.rows.Len())
	keys, isShared := map[string]string{}, map[string]bool{} // by label
	for row := range names {
		n := &names[row]
		n.label = d.label(row, columns, formatValue)
		for _, c := range columns {
			n.key += strconv.Quote(formatExactly(d.value(row, c)))
		}

		if key, ok := keys[n.label]; ok && key != n.key {
			isShared[n.label] = true
		}
		keys[n.label] = n.key
	}

	for row := range names {
		if isShared[names[row].label] {
			names[row].label = d.label(row, columns, formatExactly)
		}
	}
	return names
}

// label gives the names of the fields, except for text, which speaks for itself.
func (d dataset) label(row int, columns []column, format func(any) string) string {
	var parts []string
	for _, c := range columns {
		text := cmp.Or(format(d.value(row, c)), `""`)
		if c.isQuantity() || c.typ.Kind() == reflect.Bool {
			text = c.name + "=" + text
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// group is the rows that agree in some fields.
type group struct {
	rowName
	rows []int
}

// maxGroups is the number of lines that color and dashes tell apart.
const maxGroups = 12

// groupBy returns the groups in the order of their first rows.
func (d dataset) groupBy(names []string) (groups []group) {
	for row, name := range d.nameRows(names) {
		i := slices.IndexFunc(groups, func(g group) bool { return g.key == name.key })
		if i < 0 {
			i = len(groups)
			groups = append(groups, group{rowName: name})
		}
		if i == maxGroups {
			panic(fmt.Sprintf("measure: the rows have over %d different values of %s, "+
				"which is more lines than a chart can tell apart; draw fewer", maxGroups, strings.Join(names, ", ")))
		}
		groups[i].rows = append(groups[i].rows, row)
	}
	return groups
}
