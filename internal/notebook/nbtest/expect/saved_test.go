package expect

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func savedCell(t *testing.T, source, stdout string) (c Cell) {
	const layout = `{"cell_type": "code", "source": %q, "outputs": [{"name": "stdout", "text": %q}]}`
	require.NoError(t, json.Unmarshal(fmt.Appendf(nil, layout, source, stdout), &c))
	return c
}

func TestOnlyRulesAndCommandsStopComparison(t *testing.T) {
	for source, compared := range map[string]bool{
		"// test: skip":                          false,
		"// test: skip needs a GPU":              false,
		"f() // test: skip (needs a GPU)":        false,
		"%%bash\n# it's slow\n# test: skip":      false,
		"!echo '#' && go test ./...":             false,
		"// Test: skip duplicates":               true,
		"// to leave it out, add // test: skip":  true,
		"/* add\n// test: skip\n*/":              true,
		"print(`\n// test: skip\n`)":             true,
		`print(" // test: output varies")`:       true,
		"%%bash\n# fixture for go test\ntouch a": true,
		"!touch a # for go test":                 true,
		`!echo "now run go test"`:                true,
		"!go test ./...\n%%\nprint()":            true,
		"%%\nprint(`\n%test\n`)":                 true,
		"/*\n%test\n*/\n%%\nprint()":             true,

		"/*first try:\n%test\n*/\n%%\nprint()":        true,
		"/*old\n// test: output varies\n*/":           true,
		"f()/*\n!go test\n*/":                         true,
		"// a ` mark\n/*x\n%test\n*/":                 true,
		"%%writefile a\n%test":                        true,
		"var s = `/*`\n%test\nvar t = `*/`":           false,
		"!ls /*.a\n// test: output varies\n!ls */":    false,
		"//gonb:%test":                                false,
		"% test":                                      false,
		"// a comment is no code\n!go test \\\n./...": false,
	} {
		assert.Equal(t, compared, savedCell(t, source, "a").Expected().Ignored == "", source)
	}
	assert.ErrorContains(t, savedCell(t, "// test: ignore pattern (", "").Expected().Err, "ignore pattern (")
}

func TestDigestLeavesOutWhatIsIgnored(t *testing.T) {
	digest := func(stdout string) string {
		c := savedCell(t, "// test: ignore order\n// test: ignore pattern \\d+ms", stdout)
		return Digest(&Notebook{Cells: []Cell{c}})
	}
	assert.Equal(t, digest("a 1ms\nb\n"), digest("b\na 22ms\n"))
	assert.NotEqual(t, digest("a 1ms\nb\n"), digest("a 1ms\n"))
}

func TestWorkspaceNotesAreNotExpected(t *testing.T) {
	const note = "note: cells use a v1.1.0 instead of v1.0.0; " +
		"to override the workspace, run: !*go work edit -replace a=a@v1.0.0\n"
	const leftOut = "note: cells run without /a/go.mod (why); correct that, and restart the kernel\n"
	digest := func(source, stream, text string) string {
		c := savedCell(t, source+"\n%%\nprint()", text)
		c.Outputs[0].Name = stream
		return Digest(&Notebook{Cells: []Cell{c}})
	}

	for source, stream := range map[string]string{
		"!*go get a@v1.0.0":      "stderr",
		"!*go get a@v1.0.0 2>&1": "stdout",
		"! *go work use app":     "stderr",
	} {
		want := digest(source, stream, "b\n")
		assert.Equal(t, want, digest(source, stream, note+"b\n"), source)
		assert.Equal(t, want, digest(source, stream, leftOut+"b\n"), source)
		assert.NotEqual(t, want, digest(source, stream, "note: cells use memory\nb\n"), source)
	}
}

func TestWarningAndProgressAreNotRichOutput(t *testing.T) {
	const warning = `<div class="alert alert-warning">This cell, or one with the same code, has run before, ` +
		`and continues from the files it left. To start over, run the notebook from the top.</div>`
	for html, want := range map[string][]string{
		warning: nil, "": nil, `<div id="progress_1f"></div>`: nil,
		"<b>has run before</b>": {"text/html"},
	} {
		var c Cell
		require.NoError(t, json.Unmarshal(fmt.Appendf(nil, `{"outputs": [{"data": {"text/html": [%q]}}]}`, html), &c))
		assert.Equal(t, want, c.Expected().RichOnly, html)
	}
}
