package cells

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestGuessedImports(t *testing.T) {
	for _, c := range []struct {
		imports, body, chosen string
		isGuess               bool
	}{
		{"", `template.New("")`, "html/template", true},
		{"", `var s scanner.Scanner; _ = s`, "go/scanner", true},
		{"", `var _ scanner.Scanner; scanner := f(); scanner.Scan()`, "text/scanner", true},
		{`import ht "html/template"`, `template.New(""); ht.New("")`, "html/template", true},
		{`import "text/template"`, `template.New("")`, "text/template", false},
		{"", `template.New(""); _ = template.HTML("")`, "html/template", false},
		{"", `var s scanner.Scanner; _ = s.Scan() == scanner.EOF`, "text/scanner", false},
		{"", `scanner := bufio.NewScanner(nil); scanner.Scan()`, "bufio", false},
	} {
		p, err := run(t, c.imports, "%%\n"+c.body)
		require.NoError(t, err)

		err = p.SetImports([]Import{{Path: c.chosen}})
		assert.Equal(t, c.isGuess, err != nil, "%s: %v", c.body, err)
	}
}

func TestImportMustNotChangeAnotherCellsDeclaration(t *testing.T) {
	const v1, v2 = "encoding/json", "encoding/json/v2"
	const first, second = `import "` + v1 + `"`, `import "` + v2 + `"`
	const f = "\nfunc f() { json.Marshal(1) }"

	type cell struct{ id, text, chosen string }
	for name, c := range map[string]struct {
		cells     []cell
		isRefused bool
	}{
		"a later import":       {[]cell{{"a", first + f, v1}, {"b", second, v2}}, true},
		"of a third cell":      {[]cell{{"a", first, v1}, {"b", f, v1}, {"c", second, v2}}, true},
		"after goimports":      {[]cell{{"a", f, v1}, {"b", second, v2}}, true},
		"by goimports":         {[]cell{{"a", f, v1}, {"b", "var _ = json.MarshalWrite", v2}}, true},
		"after a second run":   {[]cell{{"a", first, v1}, {"b", f, v1}, {"a", first, v1}, {"c", second, v2}}, true},
		"an edited import":     {[]cell{{"a", first, v1}, {"b", f, v1}, {"a", second, v2}}, false},
		"an unused import":     {[]cell{{"a", first + "\n%%\njson.Marshal(1)", v1}, {"b", second + f, v2}}, false},
		"a redefinition":       {[]cell{{"a", first + f, v1}, {"b", second + f, v2}}, false},
		"a variable":           {[]cell{{"a", first + "\nfunc g(json T) { json.M() }", v1}, {"b", second + f, v2}}, false},
		"either version of it": {[]cell{{"a", "var r = rand.Float64()", "math/rand/v2"}, {"b", "var n = rand.Intn(2)", "math/rand"}}, false},
	} {
		var m Memory
		var refusal error
		for i, cell := range c.cells {
			require.NoError(t, refusal, name)
			x, err := Split(cell.text).Parse()
			require.NoError(t, err)
			m, err = m.With(x, Run{i, cell.id})
			require.NoError(t, err)
			refusal = m.Program(x, i).SetImports([]Import{{Path: cell.chosen}})
		}

		if c.isRefused {
			assert.ErrorContains(t, refusal, "json is "+strconv.Quote(v1)+" in f", name)
		} else {
			assert.NoError(t, refusal, name)
		}
	}
}
