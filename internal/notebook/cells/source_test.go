package cells

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLinesThatGoNeedsAreNoCommands(t *testing.T) {
	for _, text := range []string{
		"const s = `Report\n%d orders\n!true\n//gonb:!true\n%%\npackage lost\n`",
		"/*\n!rm file\n%test\npackage main\n*/",
		"/* ` */ const s = `\n*/\n!a\n`",
		"var ok = a &&\n!b &&\n!c",
		"var all = []bool{\n!a,\n// Comment\n!b,\n}",
		"var m = map[int]bool{1:\n!a}",
		"func f() { g(\n!a)\nif\n!b {\n}\nswitch {\ncase\n!c:\n}\n}",
		"func f() {\npackages += 3\npackage_ := 1\n}",
		"var (\npackageCount = 1\n)",
	} {
		s := Split(text)
		assert.Empty(t, s.Commands, text)
		assert.Equal(t, text+"\n", s.Code)
	}
}

func TestSplit(t *testing.T) {
	for _, c := range []struct{ text, commands, code string }{
		{"%%\nf()", "%%", "func main() {\nf()\n}\n"},
		{"\uFEFF%% -v\r\nf()\r\n", "%% -v", "func main() {\nf()\n\n}\n"},
		{"! \n!\n%\t\nvar a int", "", "\n\n\nvar a int\n"},
		{"!echo \\\n`\n//gonb:%main\nf()", "!echo  `|%main", "\n\nfunc main() {\nf()\n}\n"},
		{"%exec f -x", "%exec f -x", "func main() { f() }\n"},
		{"import (\n!ls\n\"io\"\n)", "!ls", "import (\n\n\"io\"\n)\n"},
		{"%%\nif a {\n!ls\n%env A=b\n}", "%%|!ls|%env A=b", "func main() {\nif a {\n\n\n}\n}\n"},
		{"const a = `\n`\n!ls", "!ls", "const a = `\n`\n\n"},
		{"const a = '`' // `\n!ls", "!ls", "const a = '`' // `\n\n"},
		{"var a = b &&\n//gonb:!ls\nc", "!ls", "var a = b &&\n\nc\n"},
		{"package p // x", "", "          // x\n"},
		{"package p;var a int", "", "          var a int\n"},
	} {
		s := Split(c.text)
		var commands []string
		for _, command := range s.Commands {
			commands = append(commands, command.Text)
		}
		assert.Equal(t, c.commands, strings.Join(commands, "|"), c.text)
		assert.Equal(t, c.code, s.Code, c.text)
	}
}

func TestHasGo(t *testing.T) {
	for text, want := range map[string]bool{
		"": false, " \n": false, "%%": false, "!exec ls\n%args exec": false,
		"%exec f": true, "// Comment": true, "%%\nf()": true,
	} {
		assert.Equal(t, want, Split(text).HasGo, text)
	}
}
