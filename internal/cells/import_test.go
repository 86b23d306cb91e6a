package cells

import (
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
