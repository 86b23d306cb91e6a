package envfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParse(t *testing.T) {
	t.Setenv("OUTSIDE", "a variable of the environment")
	for name, c := range map[string]struct{ text, want, problem string }{
		"plain":                    {"T=abc", "abc", ""},
		"several dollars":          {"T=Ab9$K7wQz2$", "Ab9$K7wQz2$", ""},
		"begins with one":          {"T=$4F9KQ2XZ", "$4F9KQ2XZ", ""},
		"in double quotes":         {`T="Ab9$K7w"`, "Ab9$K7w", ""},
		"with a backslash":         {`T=a\$b`, "a$b", ""},
		"set above":                {"H=here\nT=$H:9400,${H}x", "here:9400,herex", ""},
		"set below":                {"T=${H}\nH=here", "", "line 1: the value refers to the variable H"},
		"of the environment":       {"T=$OUTSIDE", "", "OUTSIDE, which no earlier line sets"},
		"in single quotes":         {`T='$OUTSIDE ${H} \n'`, `$OUTSIDE ${H} \n`, ""},
		"a comment":                {"T=a#b # c # d", "a#b", ""},
		"nothing but a comment":    {"T= # your token", "", ""},
		"a comment behind a quote": {`T="a # b" # c`, "a # b", ""},
		"something behind a quote": {`T="a" b`, "", "after the closing quote"},
		"a backslash in quotes":    {`T="Ab9\K7w\"`, "", "no closing"},
		"backslashes":              {`T="Ab9\K7\\w"`, `Ab9\K7\w`, ""},
		"backslashes as they are":  {`T=Ab9\K7\\w`, `Ab9\K7\\w`, ""},
		"a quote in quotes":        {`T="a\"b\\c"`, `a"b\c`, ""},
		"several lines":            {"T=\"a\nb\"\nH=c", "a\nb", ""},
		"blanks at line ends":      {" T= 'a \n b\t\n' \t", "a \n b\t\n", ""},
		"no end":                   {"T=\"a\nb", "", `line 1: the quoted value has no closing "`},
		"blanks":                   {" \t T \t=  a b \t ", "a b", ""},
		"invisible whitespace":     {"\u200b\u00a0T=\u00a0a\u200b", "a", ""},
		"joined files":             {"H=b\n\ufeff# note\n\ufeffT=\ufeffa", "a", ""},
		"shell syntax":             {"export T=a", "a", ""},
		"cmd.exe syntax":           {"set T=a\r\n\r\n", "a", ""},
		"CR line endings":          {"H=b\rT=a\r", "a", ""},
		"YAML syntax":              {"T: a", "a", ""},
		"curly quotes":             {"T=“a”", "", "typographic quotes"},
		"twice":                    {"T=a\nT=b", "", "line 2 sets T to a different value than line 1"},
		"twice the same":           {"T=a\nT=a", "a", ""},
		"a command":                {"T=$(cat secret)", "", "command substitution"},
		"backticks":                {"T=`cat secret`", "", "command substitution"},
		"a command in quotes":      {`T='$(cat x)'`, "$(cat x)", ""},
		"parentheses":              {"T=$(a)b", "$(a)b", ""},
		"default operator":         {"T=${H:-secret}", "", "not supported; write ${H}"},
		"two in a line":            {"T=a LOGBOOK_TOKEN=secret", "", "a second variable, LOGBOOK_TOKEN"},
		"two in quotes":            {"T='a LOGBOOK_TOKEN=b'", "a LOGBOOK_TOKEN=b", ""},
		"no =":                     {"H=a\nT secret", "", "line 2: expected NAME=value"},
		"no name":                  {"=secret", "", "line 1: expected NAME=value"},
	} {
		got, err := Parse(c.text)
		if c.problem != "" {
			assert.ErrorContains(t, err, c.problem, name)
			assert.NotContains(t, err.Error(), "secret", name)
			continue
		}
		require.NoError(t, err, name)
		for _, a := range got {
			if a.Name == "T" {
				assert.Equal(t, c.want, a.Value, name)
			}
		}
		assert.NotEmpty(t, got, name)
	}
}

// FuzzProfile checks that the parser never panics and that single-quoted values round-trip.
func FuzzProfile(f *testing.F) {
	f.Add("T=$a", "x$y")
	f.Add("T=\"\\", "\\$")
	f.Add("a: ${b}\n", "#")
	f.Fuzz(func(t *testing.T, file, value string) {
		_, _ = Parse(file)
		if strings.ToValidUTF8(value, "") != value || strings.ContainsAny(value, "'\r\x00\ufeff\\") {
			return
		}
		got, err := Parse("T='" + value + "'")
		require.NoError(t, err)
		require.Equal(t, value, got[0].Value)
	})
}
