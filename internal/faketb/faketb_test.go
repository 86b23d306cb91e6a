package faketb

import (
	"fmt"
	"os"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A method that TB lacks would go to the nil interface. This fails when a Go release adds one.
func TestEveryMethodIsImplemented(t *testing.T) {
	for method := range reflect.TypeFor[testing.TB]().Methods() {
		if !method.IsExported() {
			continue
		}
		var args []reflect.Value
		for in := range method.Type.Ins() {
			switch in.Kind() {
			case reflect.String:
				args = append(args, reflect.ValueOf("."))
			case reflect.Func:
				args = append(args, reflect.ValueOf(func() {}))
			}
		}
		assert.NotPanics(t, func() {
			Run("test", func(tb testing.TB) { reflect.ValueOf(tb).MethodByName(method.Name).Call(args) })
		}, method.Name)
	}
}

func TestRunReturnsTheFirstFailure(t *testing.T) {
	for want, test := range map[string]func(t testing.TB){
		"<nil>":              func(testing.TB) {},
		"1 is odd":           func(t testing.TB) { t.Errorf("%d is odd", 1); t.Fatal("later") },
		"charged 3 times":    func(t testing.TB) { t.Fatal("charged", 3, "times") },
		"lost order a":       func(t testing.TB) { t.Error("lost order", "a") },
		"skipped: 2 brokers": func(t testing.TB) { t.Skip(2, "brokers") },
		"the test failed":    func(t testing.TB) { t.Fail() },
		"skipped: no broker": func(t testing.TB) { t.Skip("no broker") },
		"in the cleanup":     func(t testing.TB) { t.Cleanup(func() { t.Fatal("in the cleanup") }) },
		"in the test":        func(t testing.TB) { t.Cleanup(t.FailNow); t.Fatal("in the test") },
	} {
		var order []int
		err := Run("test", func(t testing.TB) {
			t.Cleanup(func() { order = append(order, 1) })
			t.Cleanup(func() { order = append(order, 2) })
			test(t)
		})
		assert.Equal(t, want, fmt.Sprint(err))
		assert.Equal(t, []int{2, 1}, order, want)
	}
	assert.PanicsWithValue(t, "oops", func() { Run("test", func(testing.TB) { panic("oops") }) })
}

func TestCloseUndoesChanges(t *testing.T) {
	t.Setenv("FAKETB_SET", "old")
	before, err := os.Getwd()
	require.NoError(t, err)
	tb := New("test")
	dir := tb.TempDir()
	tb.Chdir(dir)
	tb.Setenv("FAKETB_SET", "new")
	tb.Setenv("FAKETB_UNSET", "new")
	require.NoError(t, os.WriteFile("file", nil, 0o644))
	assert.FileExists(t, dir+"/file")
	assert.Equal(t, "new", os.Getenv("FAKETB_SET"))

	tb.Close()
	after, err := os.Getwd()
	require.NoError(t, err)
	assert.Equal(t, before, after)
	assert.NoDirExists(t, dir)
	assert.Equal(t, "old", os.Getenv("FAKETB_SET"))
	assert.NotContains(t, os.Environ(), "FAKETB_UNSET=new")
	assert.Error(t, tb.Context().Err())
}
