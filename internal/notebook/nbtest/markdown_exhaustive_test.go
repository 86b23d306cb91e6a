//go:build exhaustive

package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMarkdownIsComparedAsText(t *testing.T) {
	dir := newModuleWithLab(t)
	shown := object{"output_type": "display_data", "data": object{"text/markdown": "# A\n\n*602ms*\n"}}
	writeNotebook(t, dir+"/n.ipynb",
		unrun("import ui \""+gonbui+"\"\nfunc show(s string) { ui.DisplayMarkdown(`# A\n\n*` + s + \"*\\n\") }"),
		ran("%%\nfmt.Println(1)\nshow(`602ms`)", "1\n", shown),
		ran("%%\nshow(`9s`)", "", shown),
		ran("// test: ignore rich output\n%%\nshow(`9s`)", "", shown),
		ran("%%\nshow(`602ms`)", ""),
		ran("var separate = fmt.Sprint()\nfunc init() {}\n%%\nshow(`602ms`)", "", shown),
	)
	write(t, dir+"/n.ipynb")
	verdicts, out := goTest(dir, "./n-test")
	assert.Equal(t, map[string]string{
		"TestCell2": "PASS", "TestCell3": "FAIL", "TestCell4": "PASS", "TestCell5": "FAIL",
		"TestCell6": "PASS",
	}, verdicts, out)
	assert.FileExists(t, dir+"/n-test/cell6.go")
}
