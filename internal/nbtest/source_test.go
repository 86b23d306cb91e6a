package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCutMain(t *testing.T) {
	for _, c := range []struct {
		text, declarations, body string
		line                     int
	}{
		{"var a int", "var a int", "", 0},
		{"%test\npackage p\nvar a int", "\n\nvar a int", "", 0},
		{"var a int\n\n%%\n\tf()\n\tg()", "var a int\n", "\tf()\n\tg()", 4},
		{"!ls \\\n -l\n//gonb:%% -x\nf()", "", "f()", 4},
		{"func main() {\n\tf()\n}\nfunc f() {}", "\n\n\nfunc f() {}", "\tf()", 2},
		{"%exec f -x", "", " f() ", 1},
	} {
		declarations, body, line, err := Split(c.text).CutMain()
		require.NoError(t, err, c.text)
		assert.Equal(t, []any{c.declarations, c.body, c.line}, []any{declarations, body, line}, c.text)
	}
	for _, text := range []string{"!ls\nf()", "\nfunc main() int { return 0 }"} {
		_, _, _, err := Split(text).CutMain()
		assert.ErrorContains(t, err, "line 2: ", text)
	}
}

func TestSplitWords(t *testing.T) {
	assert.Equal(t, []string{"%args", "--a=b c", "", "é\n\"", `x\n`}, splitWords(`%args  --a="b c" "" "é\n\"" x\n`))
}
