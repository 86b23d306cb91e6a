package lab

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

type pair[T any] struct{ A, B T }

func TestNameTypeHasNoImportPaths(t *testing.T) {
	assert.Equal(t, "[]lab.pair[lab.tree]", nameType(reflect.TypeFor[[]pair[tree]]()))
	assert.Equal(t, "map[string]time.Duration", nameType(reflect.TypeFor[map[string]time.Duration]()))
}

func TestTypeArgumentHasOneNameInEveryBuild(t *testing.T) {
	for _, path := range []string{"main", "command-line-arguments", "gonb_5d2eb1ee", "example.org/app/a-test"} {
		assert.Equal(t, "Result[Row,[]Row]", stripCellPackage("main.Result["+path+".Row,[]"+path+".Row]"))
	}
	assert.Equal(t, "Result[app.Row]", stripCellPackage("main.Result[example.org/app.Row]"))
}
