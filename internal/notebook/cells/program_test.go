package cells

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// code returns a program, with the cell and the line before each piece that has them.
func code(p *Program) string {
	var b strings.Builder
	fmt.Fprintln(&b, p.Imports)
	for piece := range p.Pieces() {
		if piece.From != nil {
			fmt.Fprintf(&b, "%d:%d ", piece.From.Cell, piece.Line)
		}
		b.WriteString(piece.Text)
	}
	return b.String()
}

func TestPieces(t *testing.T) {
	p, err := run(t,
		"import \"os\"\n// F.\nfunc f() {}\nvar a, b = g(\n1), 2", "type T int\n!ls\n%%\n\nf() // x")
	require.NoError(t, err)
	assert.Equal(t, `["os"]
2:1 type T int

1:4 var a = g(
1)

1:5 var b = 2

// F.
1:3 func f() {}

func main() {
flag.Parse()
2:5 f() // x
}
`, code(p))
}

func TestOnlyTheKernelsMainParsesFlags(t *testing.T) {
	for text, want := range map[string]bool{
		"var a int": true, "%%\nf()": true, "%exec f": true,
		"func main() {}": false, "var flag bool\n%%\nf()": false,
	} {
		p, err := run(t, text)
		require.NoError(t, err)
		assert.Equal(t, want, strings.Contains(code(p), "flag.Parse()"), text)
	}
}

func TestTestArguments(t *testing.T) {
	for text, want := range map[string]string{
		"func TestMain() {}\nfunc (T) TestA() {}": "-test.v",
		"func TestZ() {}\nfunc TestA() {}":        "-test.v -test.run=^(TestZ|TestA)$",
		"func BenchmarkA() {}":                    "-test.v -test.bench=. -test.run=^(BenchmarkA)$",
	} {
		p, err := run(t, "func TestEarlier() {}", text)
		require.NoError(t, err)
		assert.Equal(t, want, strings.Join(p.TestArguments(), " "))
	}
}
