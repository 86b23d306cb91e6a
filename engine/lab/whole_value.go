package lab

import (
	"encoding"
	"encoding/gob"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// Package gob silently leaves out some parts of a value, and decodes into any similar type. The
// functions here let Save and Load refuse both.

// maxValueDepth stops the check of a map or slice that contains itself.
const maxValueDepth = 1000

// lossError is a part of a value that gob would lose or change.
type lossError struct {
	path    string // such as [3].Err
	problem string
}

func (e *lossError) Error() string { return "value" + e.path + " " + e.problem }

// checkWhole returns an error if v would not survive gob.
func checkWhole(v reflect.Value) error {
	if loss := (wholeCheck{}).visit(v, 0); loss != nil {
		return loss
	}
	return nil
}

// wholeCheck is the set of pointers that have been visited.
type wholeCheck map[any]bool

func (c wholeCheck) visit(v reflect.Value, depth int) *lossError {
	if depth > maxValueDepth {
		return &lossError{problem: fmt.Sprintf("contains itself, or has over %d levels", maxValueDepth)}
	}

	switch v.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		if !v.IsNil() {
			return &lossError{problem: "is a " + v.Kind().String() + "; leave it out"}
		}
	case reflect.Interface:
		if !v.IsNil() {
			return &lossError{problem: "is in an interface; use a concrete type, or a string for an error"}
		}
	case reflect.Pointer:
		return c.visitPointer(v, depth)
	case reflect.Struct:
		return c.visitStruct(v, depth)
	case reflect.Slice, reflect.Array, reflect.Map:
		return c.visitElements(v, depth)
	}
	return nil
}

func (c wholeCheck) visitPointer(v reflect.Value, depth int) *lossError {
	if v.IsNil() {
		return nil
	}

	target := v.Elem()
	isEmpty := target.IsZero() || target.Kind() == reflect.Slice && target.Len() == 0
	switch {
	case isEmpty && (target.Kind() != reflect.Struct || encodesItself(target.Type())):
		return &lossError{problem: "points to a zero value, and would be nil; use a value, not a pointer"}
	case c[v.Interface()] && target.Type().Size() > 0:
		return &lossError{problem: "points to the same variable as another pointer; use a value or an index"}
	}

	c[v.Interface()] = true
	return c.visit(target, depth+1)
}

func (c wholeCheck) visitStruct(v reflect.Value, depth int) *lossError {
	if encodesItself(v.Type()) {
		// A struct that embeds a time.Time inherits its encoding, which has only the time.
		for field := range v.Type().Fields() {
			if field.Anonymous && encodesItself(field.Type) && v.NumField() > 1 {
				return &lossError{"." + field.Name, "is embedded, and hides the other fields; give it a name"}
			}
		}
		return nil
	}

	for field, value := range v.Fields() {
		if !field.IsExported() {
			return &lossError{"." + field.Name, "is not exported; " +
				"start the field's name with a capital letter, or save other data"}
		}
		if loss := c.visit(value, depth+1); loss != nil {
			return loss.within("."+field.Name, depth)
		}
	}
	return nil
}

func (c wholeCheck) visitElements(v reflect.Value, depth int) *lossError {
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && v.Len() == 0 && !v.IsNil() &&
		!encodesItself(v.Type()) {
		return &lossError{problem: "is an empty []byte, and would be nil, which in a record means " +
			"a tombstone or no key; save it as a string, or make it nil"}
	}

	isPlain := func(t reflect.Type) bool { return t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String }
	if encodesItself(v.Type()) || v.Kind() != reflect.Map && isPlain(v.Type().Elem()) {
		return nil
	}

	for key, element := range v.Seq2() {
		if loss := c.visit(key, depth+1); loss != nil {
			return loss.within("[key]", depth)
		}
		if loss := c.visit(element, depth+1); loss != nil {
			return loss.within(fmt.Sprintf("[%#v]", key), depth)
		}
	}
	return nil
}

// within prepends a step to the error's path, of which only the first steps are worth reading.
func (e *lossError) within(step string, depth int) *lossError {
	if depth < 10 {
		e.path = step + e.path
	}
	return e
}

func encodesItself(t reflect.Type) bool {
	return slices.ContainsFunc([]reflect.Type{t, reflect.PointerTo(t)}, func(t reflect.Type) bool {
		return t.Implements(reflect.TypeFor[gob.GobEncoder]()) ||
			t.Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
	})
}

// nameType returns a type as a cell would write it. A cell's own types are in package main, but as
// type arguments they have the path of that package, which depends on how it was built: a list of
// files, the kernel's module, or the directory NAME-test of a notebook's test.
func nameType(t reflect.Type) string { return stripCellPackage(t.String()) }

func stripCellPackage(name string) string {
	cellPackage := regexp.MustCompile(
		`\b(main|command-line-arguments|gonb_\w+)\.|[\w./~%-]*-test\.|[\w./~%-]*/`)
	return cellPackage.ReplaceAllString(name, "")
}

// describeType returns a text that changes with the definition of t, and of every type in it.
func describeType(t reflect.Type) string {
	var b strings.Builder
	seen := map[reflect.Type]bool{}

	var describe func(t reflect.Type)
	describe = func(t reflect.Type) {
		b.WriteString(nameType(t))
		if seen[t] {
			return
		}
		seen[t] = true

		fmt.Fprintf(&b, "(%v", t.Kind())
		switch t.Kind() {
		case reflect.Struct:
			for field := range t.Fields() {
				fmt.Fprintf(&b, " %s:", field.Name)
				describe(field.Type)
			}
		case reflect.Map:
			describe(t.Key())
			describe(t.Elem())
		case reflect.Array:
			fmt.Fprint(&b, t.Len())
			describe(t.Elem())
		case reflect.Pointer, reflect.Slice:
			describe(t.Elem())
		}
		b.WriteString(")")
	}

	describe(t)
	return b.String()
}
