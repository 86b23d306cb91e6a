package cells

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
		{"%test\n\nvar a int", "\n\nvar a int", "", 0},
		{"var a int\n\n%%\n\tf()\n\tg()", "var a int\n", "\tf()\n\tg()", 4},
		{"!ls \\\n -l\n//gonb:%% -x\nf()", "\n", "f()", 4},
		{"func main() {\n\tf()\n}\nfunc f() {}", "\n\n\nfunc f() {}", "\tf()", 2},
		{"%exec f -x", "", " f() ", 1},
	} {
		declarations, body, line, err := Split(c.text).CutMain()
		require.NoError(t, err, c.text)
		assert.Equal(t, []any{c.declarations, c.body, c.line}, []any{declarations, body, line}, c.text)
	}
}

func TestParseErrors(t *testing.T) {
	const second = "line 1 has already started a main function; split the cell"
	for text, want := range map[string]Error{
		"!ls\n  f()":              {2, 3, "expected declaration, found f"},
		"f()":                     {1, 1, "expected declaration, found f"},
		"%%\nif a {\n\n":          {2, 7, "expected ';', found 'EOF'"},
		"func main() {}\n%%\nf()": {2, 0, second},
		"%%\nf()\n%%\ng()":        {3, 0, second},
		"\nfunc main() int { return 0 }": {
			2, 0, "func main must have a body, and no parameters or results"},
	} {
		_, err := Split(text).Parse()
		assert.Equal(t, &want, err, text)
	}
}
