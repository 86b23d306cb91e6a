package cells

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var label = regexp.MustCompile(`^\w: `)

// run returns the program of the last cell, or its refusal. Texts that start with the same label,
// such as "a: ", are versions of one cell.
func run(t *testing.T, texts ...string) (p *Program, refusal error) {
	t.Helper()
	var m Memory
	for i, text := range texts {
		require.NoError(t, refusal)
		if key, ok := strings.CutPrefix(text, "%rm "); ok {
			m, _ = m.Without(key)
			continue
		}

		id := label.FindString(text)
		x, err := Split(text[len(id):]).Parse()
		require.NoError(t, err, text)
		if id == "" {
			id = fmt.Sprint(i)
		}
		m, refusal = m.With(x, Run{Number: i + 1, ID: id})
		p = m.Program(x, i+1)
	}
	return p, refusal
}

func assertRemembers(t *testing.T, want string, texts ...string) {
	t.Helper()
	p, err := run(t, append(texts, "%%\nC.f()")...)
	require.NoError(t, err)

	var got []string
	for _, i := range p.Imports {
		got = append(got, i.String())
	}
	for _, d := range p.Declarations {
		got = append(got, strings.TrimPrefix(d.Text, "var "))
	}
	assert.Equal(t, want, strings.Join(got, " | "), texts)
}

func TestCellThatRunsAgainReplacesAllThatItDeclared(t *testing.T) {
	const cell = "import \"os\"\ntype T int\nconst C = 1\nvar v = f()\nfunc (T) String() {}\nfunc init() {}"
	assertRemembers(t, "type T int", "x: "+cell, "x: type T int")
	assertRemembers(t, "v = 1", "var v = 1", "x: var v = 2", "x: %%\nf()")
	assertRemembers(t, "v = 1", "x: var v = 1", "var v = 2", "x: var v = 1")
	assertRemembers(t, "v = 1", "x: var v = 1", "%rm v", "x: var v = 1")
}

func TestOrderOfVariables(t *testing.T) {
	for want, texts := range map[string][]string{
		"z = 1 | y = 2 | _ = 3 | b, a = f()": {"var z, y = 1, 2\nvar _ = 3\nvar b, a = f()"},
		"z = 3 | a = 2":                      {"var z = 1", "var a = 2", "var z = 3"},
		"z = 2 | y = 1 | a = 3":              {"var y, z = 1, 2", "var a = 3", "var z, y = 2, 1"},
		"a = 2 | m = 3 | z = 4":              {"var z = 1", "var a = 2", "var m, z = 3, 4"},
		"m = 3 | z = 4 | a = 2":              {"x: var z = 1", "var a = 2", "x: var m, z = 3, 4"},
		"z = 1 | a = 2":                      {"x: var z = 1", "var a = 2", "x: var z = 1"},
		"a = 2 | b = 3 | z = 4":              {"var z = 1", "var a = 2", "%rm z", "var b, z = 3, 4"},
		"_ = f() | _ = f()":                  {"var _ = f()", "var _ = f()"},
		"_ = g() | _ = g()":                  {"var _, _ = g(), g()"},
		"_ = f(`a b`) | _ = f(`ab`)":         {"var _ = f(`a b`)", "var _ = f(`ab`)"},
		"_ = g() | a = 1":                    {"x: var _ = f()", "var a = 1", "x: var _ = g()"},
		"_, e = g() | a = 1":                 {"var _, e = f()", "var a = 1", "var _, e = g()"},
		"m = 1 | b, e = g()":                 {"var a, e = f()", "var m = 1", "var b, e = g()"},
		"_, _, last = f()":                   {"var first, b, last = f()", "%rm first", "%rm b"},
	} {
		assertRemembers(t, want, texts...)
	}
}

func TestInitFunctions(t *testing.T) {
	const a, b, c = "func init() { a() }", "func init() { b() }", "func init() { c() }"
	assertRemembers(t, b+" | "+a+" | "+a, b+"\n"+a, a)
	assertRemembers(t, c+" | "+b, "x: "+a, b, "x: "+c)
	assertRemembers(t, c+" | func f() {} | "+b, "x: "+a, b, "x: "+c+"\nfunc f() {}")
	assertRemembers(t, b, "x: "+a, b, "x: %%\nf()")
	assertRemembers(t, c+" | "+a, "func init_z() { b() }", a, "func init_z() { c() }")
	assertRemembers(t, c, a, b, "func init_1() { c() }", "%rm init")
}

func TestConstants(t *testing.T) {
	const block = "const (Red, Green = iota, iota; Blue, Black)"
	assertRemembers(t, "const (_, Green = iota, iota; Blue, _) | const Red = 7",
		block, "const Red = 7", "%rm Black")
	assertRemembers(t, "const Red = 7", "x: "+block, "x: const Red = 7")
	assertRemembers(t, "const Other = 7", "x: "+block, "x: const Other = 7")
	assertRemembers(t, block, block, "const Green = 7", block)
	assertRemembers(t, "const (_ = iota; A) | const (_ = iota; B)",
		"const (_ = iota; A)", "const (_ = iota; B)")
}

func TestNameChangesItsKind(t *testing.T) {
	assertRemembers(t, "func a() {}", "type a int", "const a = 1", "var a int", "func a() {}")
}

func TestMethods(t *testing.T) {
	assertRemembers(t, "func (A) N() {}", "func (A) L() {}\nfunc (A) M() {}\nfunc (A) N() {}", "%rm A.L", "%rm A~M")
	assertRemembers(t, "func (*A[K]) M() {} | func (B[T]) M() {} | func (B) init_1() {}",
		"func (A[T]) M() {}", "func (B[T]) M() {}\nfunc (B) init_1() {}", "func (*A[K]) M() {}")
}

func TestCCode(t *testing.T) {
	const a, b = "// int a;\nimport \"C\"", "/*\nint b;\n*/\nimport \"C\""
	assertRemembers(t, a+" | "+b, a, b, a)
	assertRemembers(t, b, "x: "+a, "x: "+b)
	assertRemembers(t, `"os" | `+a, "import (\n\"os\"\n// int a;\n\"C\"\n)")

	p, err := run(t, a, "%%\nf()")
	require.NoError(t, err)
	assert.Empty(t, p.Declarations, "a program that does not use the C code")
}

func TestImports(t *testing.T) {
	for want, texts := range map[string][]string{
		`"encoding/json/v2" | "math/rand/v2"`: {`import "encoding/json/v2"`, `import "math/rand/v2"`},
		`"math/rand/v2"`:                      {`import "math/rand"`, `import "math/rand/v2"`},
		`"a.org/yaml.v3" | "a.org/check.v3"`:  {`import ("a.org/yaml.v3"; "a.org/check.v3")`},
		`"a.org/x-go" | "a.org/y-go"`:         {`import "a.org/x-go"`, `import "a.org/y-go"`},
		`"text/template"`:                     {`import "html/template"`, `import "text/template"`},
		`_ "c" | . "b" | _ "a"`:               {`import (_ "c"; _ "a")`, `import (. "b"; _ "a")`},
		`_ "b"`:                               {`import (_ "a"; _ "b"; "c/v2")`, "%rm _~a", "%rm c"},
	} {
		assertRemembers(t, want, texts...)
	}
}

func TestRefusedCells(t *testing.T) {
	for text, want := range map[string]string{
		"\n//go:embed in.txt\nvar s string":         "line 2: a cell cannot have //go:embed",
		"//go:debug panicnil=1\nvar a int":          "line 1: a cell cannot have //go:debug",
		"import (\n\"math/rand\"\n\"crypto/rand\")": `line 3: the imports "math/rand" and "crypto/rand"`,
	} {
		_, err := run(t, text)
		assert.ErrorContains(t, err, want, text)
	}

	_, err := run(t, "const s = `\n//go:embed x\n`\n// //go:embed\n//go:noinline\nfunc f() {}")
	assert.NoError(t, err)
}

func TestDuplicatesAreLeftForTheCompiler(t *testing.T) {
	assertRemembers(t, "func f() { a() } | func f() { b() }",
		"func f() {}", "func f() { a() }\nfunc f() { b() }")
}

func TestEarlierMemoryDoesNotChange(t *testing.T) {
	first, err := Split("import \"os\"\nconst (A = 1; B = 2)\nvar a, b int").Parse()
	require.NoError(t, err)
	second, err := Split("import \"a/os\"\nconst A = 3\nvar a string").Parse()
	require.NoError(t, err)

	m, err := Memory{}.With(first, Run{1, "first"})
	require.NoError(t, err)
	before := code(m.Program(first, 1))

	_, err = m.With(second, Run{2, "second"})
	require.NoError(t, err)
	for _, entry := range m.List() {
		_, removed := m.Without(entry.Key)
		assert.Equal(t, []Entry{entry}, removed)
	}
	assert.Equal(t, before, code(m.Program(first, 1)))
}
