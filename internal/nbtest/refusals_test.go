package nbtest

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// rememberAll returns the memory after some cells, and the refusal of the last.
func rememberAll(t *testing.T, cells ...string) (m memory, refusal error) {
	t.Helper()
	m = newMemory()
	for i, text := range cells {
		require.NoError(t, refusal)
		if key, ok := strings.CutPrefix(text, "%rm "); ok {
			m.remove(key)
			continue
		}

		x, err := Split(text).parse()
		require.NoError(t, err, text)
		m, refusal = m.remember(x, &cell{number: i + 1, text: text})
	}
	return m, refusal
}

func genericStringer(name string) string {
	return fmt.Sprintf("type %[1]s[T any] struct{}\nfunc (%[1]s[T]) String() string { return `` }\n", name)
}

func TestRefusedCells(t *testing.T) {
	for text, want := range map[string]string{
		"%%\nfmt.Printf(`Report\n%d orders\n`, 12)": "line 3 is in a raw string",
		"const page = `\n!true\n`":                  "line 2 is in a raw string",
		"const page = `\n//gonb:!true\n`":           "line 2 is in a raw string",
		"%%\n_ = `\n%%\n`":                          "line 3 is in a raw string",
		"/*\n!rm file\n*/\nvar a int":               "line 2 is in a comment",
		"%%\nok := a &&\n!b &&\nc":                  "line 3 is in the middle of a statement",
		"var all = []bool{\n!a,\nb,\n}":             "line 2 is in the middle of a statement",

		"%%\npackages += 3":                "drops line 2",
		"const s = `\npackage lost\n`":     "drops line 2",
		"package main; func init() {}\n":   "drops line 1",
		"var (\npackageCount = 1\n)":       "drops line 2",
		"//go:embed in.txt\nvar s string":  "drops the //go:embed of line 1",
		"//go:debug panicnil=1\nvar a int": "drops the //go:debug of line 1",

		"const (\nA, B = iota, iota * 10\nC, D\n)": "constants of line 2",
		"const (\nA, B = 1, 2\nC, D\n)":            "constants of line 3",
		"const (\nA, B = 1, 2\nC = iota\n)":        "constants of line 3",

		"func init() {}\nfunc init() {}":            "only the last func init of lines 1 and 2",
		"func f() {}\nfunc f() {}":                  "f is redeclared in line 2",
		"var a = 1\nvar b, a = 2, 3":                "a is redeclared in line 2",
		"func (T) M() {}\nfunc (*T) M() {}":         "T.M is redeclared in line 2",
		"func main() {}\n%%\nprint()":               "lines 1 and 2 both start a main function",
		`import ("math/rand"; "crypto/rand")`:       "only one of the imports",
		`import ("math/rand/v2"; "example.org/v2")`: "only one of the imports",
		genericStringer("A") + genericStringer("B"): "A.String and B.String",
	} {
		_, err := rememberAll(t, text)
		assert.ErrorContains(t, err, want, text)
	}
}

func TestOrdinaryCellsAreAccepted(t *testing.T) {
	for _, text := range []string{
		"// Package main is pasted.\npackage main // from a file\r\n\nfunc main() {}",
		"/*\npackages are folders\n*/\nvar a int",
		"!echo \\\npackages\nvar a int",
		"%%\n\tpackages += 3",
		"const s = `\n %d\n\tpackage\n !`",
		"const a = `\n`\n!true\nconst b = `\n`\n%%\n_ = a",
		"%%\nf()\n!ls\nif a {\n%env A=b\n}\n!ls",
		"import (\n\"os\"\n!ls\n\"io\"\n)",
		"// Comment\n%test\n// Another\nfunc TestA(t *testing.T) {\n!ls\n}",
		"const s = `\n//go:embed x\n`\n// //go:embed is not available\n//go:noinline\nfunc f() {}",
		"const x, y = 1, 2",
		"const (\n_ = iota\n_\nOne\nlow, high = 1, 9\n)",
		"var _ I = (*T)(nil)\nvar _ I = (*T)(nil)\nvar _, err = f()\nfunc _() {}\nfunc _() {}",
		"func init() {}\nfunc init_1() {}\nfunc (T) init() {}\nfunc (T) main() {}\n%%\nprint()",
		`import ("os"; _ "image/png"; _ "image/gif"; . "a"; . "b"; "math/rand"; c "crypto/rand")`,
		"func (*A[T]) Len() {}\nfunc (*B[T]) Len() {}\nfunc (C[T]) Len() {}\nfunc (D) Len() {}",
	} {
		_, err := rememberAll(t, text, text)
		assert.NoError(t, err, text)
	}
}

func TestExecWithoutGoCode(t *testing.T) {
	assert.ErrorContains(t, Split("!ls\n%exec f").checkIgnored(), "line 2: GoNB ignores %exec f")
	assert.NoError(t, Split("!exec ls\n%args exec").checkIgnored())
}

func TestGuessedImports(t *testing.T) {
	for _, c := range []struct {
		imports, body string
		isGuess       bool
	}{
		{"", `template.New("")`, true},
		{"", `var s scanner.Scanner; _ = s`, true},
		{"", `var _ scanner.Scanner; scanner := bufio.NewScanner(nil); scanner.Scan()`, true},
		{`import ht "html/template"`, `template.New(""); ht.New("")`, true},
		{`import "text/template"`, `template.New("")`, false},
		{"", `template.New(""); _ = template.HTML("")`, false},
		{"", `var s scanner.Scanner; _ = s.Scan() == scanner.EOF`, false},
		{"", `scanner := bufio.NewScanner(nil); scanner.Scan()`, false},
	} {
		m, err := rememberAll(t, c.imports)
		require.NoError(t, err)
		code := "func main() { " + c.body + " }"
		imports, err := FixImports(m.importList(), code)
		require.NoError(t, err)

		err = m.history.checkGuesses(imports, code)
		assert.Equal(t, c.isGuess, err != nil, "%s: %v", c.body, err)
	}
}

func TestNoTrackedCellIsRefused(t *testing.T) {
	var files []string
	for _, pattern := range []string{"../../notebooks/*.ipynb", "testdata/*.ipynb", "testdata/*/*.ipynb"} {
		matches, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, matches)
		files = append(files, matches...)
	}

	for _, file := range files {
		n, err := readNotebook(file)
		if errors.Is(err, ErrNoCode) {
			continue // a reader's new notebook
		}
		require.NoError(t, err)

		m := newMemory()
		for _, c := range n.cells {
			x, err := Split(c.text).parse()
			if magic, _ := cellMagic(c.text); magic != nil || err != nil || c.stored.Failed {
				continue
			}
			m, err = m.remember(x, c)
			assert.NoError(t, err, "%s, cell %d", file, c.number)
		}
	}
}
