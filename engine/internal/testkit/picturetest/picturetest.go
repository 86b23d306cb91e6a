// Package picturetest checks that a picture's text version holds the data that the picture draws.
package picturetest

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// DrawnFields changes each number, string and boolean in the value that build returns, one at a
// time, and also shortens each slice. The test fails if a change alters the picture but not the
// text. It returns the sorted names of the fields that are drawn, such as "Rows.Values".
//
// build must return a new, equal value each time. Its unexported fields are changed too.
func DrawnFields[T any](t *testing.T, build func() T, draw func(T) (picture, text string)) []string {
	t.Helper()
	picture, text := draw(build())

	var drawn []string
	for n := 0; ; n++ {
		value := build()
		c := changer{skip: n}
		if !c.visit(reflect.ValueOf(&value).Elem(), "") {
			return slices.Compact(slices.Sorted(slices.Values(drawn)))
		}

		newPicture, newText := draw(value)
		if newPicture == picture {
			continue
		}
		drawn = append(drawn, c.field)
		if newText == text {
			t.Errorf("changing %s alters the picture but not the text:\n%s\nthe changed value: %+v",
				c.field, text, value)
		}
	}
}

// changer makes one change to a value.
type changer struct {
	skip  int    // how many possible changes come before it
	field string // the field that it changed
}

// isNext counts a possible change to the field at path, and reports whether to make it.
func (c *changer) isNext(path string) bool {
	c.field = strings.TrimPrefix(path, ".")
	c.skip--
	return c.skip < 0
}

// visit reports whether it made the change within v.
func (c *changer) visit(v reflect.Value, path string) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return !v.IsNil() && c.visit(v.Elem(), path)
	case reflect.Struct:
		return c.visitStruct(v, path)
	case reflect.Slice, reflect.Array:
		return c.visitSlice(v, path)
	case reflect.Map:
		return c.visitMap(v, path)
	case reflect.Interface: // an error
		if v.IsNil() || !c.isNext(path) {
			return false
		}
		v.SetZero()
		return true
	}

	if !c.isNext(path) {
		return false
	}
	changeScalar(v)
	return true
}

func (c *changer) visitStruct(v reflect.Value, path string) bool {
	for i := range v.NumField() {
		field := v.Field(i)
		writable := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
		if c.visit(writable, path+"."+v.Type().Field(i).Name) {
			return true
		}
	}
	return false
}

func (c *changer) visitSlice(v reflect.Value, path string) bool {
	for i := range v.Len() {
		if c.visit(v.Index(i), path) {
			return true
		}
	}

	if v.Kind() == reflect.Array || v.Len() == 0 || !c.isNext(path) {
		return false
	}
	v.SetLen(v.Len() - 1)
	return true
}

// visitMap changes a map whose keys are strings.
func (c *changer) visitMap(v reflect.Value, path string) bool {
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int {
		return strings.Compare(a.String(), b.String())
	})

	for _, key := range keys {
		newKey, element := reflect.New(key.Type()).Elem(), reflect.New(v.Type().Elem()).Elem()
		newKey.Set(key)
		element.Set(v.MapIndex(key))
		if c.visit(newKey, path) || c.visit(element, path) {
			v.SetMapIndex(key, reflect.Value{})
			v.SetMapIndex(newKey, element)
			return true
		}
	}
	return false
}

// changeScalar makes a small change, which a text that rounds or truncates would hide. An integer
// moves toward zero, so that an index stays in range.
func changeScalar(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	case v.CanFloat():
		v.SetFloat(v.Float()*1.0001 + 0.001)
	case v.CanUint():
		v.SetUint(v.Uint() ^ 1)
	case v.Int() > 0:
		v.SetInt(v.Int() - 1)
	default:
		v.SetInt(v.Int() + 1)
	}
}
