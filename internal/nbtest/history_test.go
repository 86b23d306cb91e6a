package nbtest

import (
	"go/token"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOrderOfVariables(t *testing.T) {
	for _, c := range []struct {
		cells []string
		want  string
	}{
		{[]string{"var z, y = 1, 2\nvar _ = 3\nvar b, a = f()"}, "z = 1; y = 2; _ = 3; b, a = f()"},
		{[]string{"var z = 1", "var a = 2"}, "z = 1; a = 2"},
		{[]string{"var z = 1", "var a = 2", "var z = 3"}, "z = 3; a = 2"},
		{[]string{"var y, z = 1, 2", "var a = 3", "var z, y = 2, 1"}, "z = 2; y = 1; a = 3"},
		{[]string{"var z = 1", "var a = 2", "var m, z = 3, 4"}, "a = 2; m = 3; z = 4"},
		{[]string{"var z = 1", "var a = 2", "%rm z", "var b = 3", "var z = 4"}, "a = 2; b = 3; z = 4"},
		{[]string{"var _ = f()\nvar _ = f()", "var _ = f()\nvar _ = f()"}, "_ = f(); _ = f()"},
		{[]string{"var _ = f(`a b`)", "var _ = f(`ab`)"}, "_ = f(`a b`); _ = f(`ab`)"},
		{[]string{"var _, err = f()", "var a = 1", "var _, err = g()"}, "_, err = g(); a = 1"},
	} {
		m, err := rememberAll(t, c.cells...)
		require.NoError(t, err)

		var got []string
		for _, d := range m.sorted() {
			require.Equal(t, token.VAR, d.kind)
			got = append(got, strings.TrimPrefix(d.text, "var "))
		}
		assert.Equal(t, c.want, strings.Join(got, "; "), c.cells)
	}
}

func TestBlankImportsAddUp(t *testing.T) {
	m, err := rememberAll(t, `import (_ "c"; _ "a")`, `import _ "b"`, `import _ "a"`)
	require.NoError(t, err)
	assert.Equal(t, "import (\n_ \"a\"\n_ \"b\"\n_ \"c\"\n)\n\n", ImportBlock(m.importList()))

	m, err = rememberAll(t, `import (_ "a"; _ "b")`, "%rm _", "var a int")
	require.NoError(t, err)
	assert.Empty(t, m.importList())
}

func TestGenericMethodsInDifferentCells(t *testing.T) {
	a, b := genericStringer("A"), genericStringer("B")
	_, err := rememberAll(t, a, b)
	assert.ErrorContains(t, err, "forget the first type with: %rm A")

	_, err = rememberAll(t, a, a, "%rm A", b, b)
	assert.NoError(t, err)
}
