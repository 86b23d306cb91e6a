package fileimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRefusalsOfJSONNameTheCause(t *testing.T) {
	deep := strings.Repeat("[", 10_001) + strings.Repeat("]", 10_001)
	for line, want := range map[string]string{
		`{"price":NaN}`:        "has no NaN",
		`{"price": Infinity}`:  "has no Infinity",
		`{"price":-Infinity}`:  "has no Infinity",
		`{"price":None}`:       `at "None}"`,
		`{“price”:1}`:          `at "“price”:1}"`,
		`{"price":€1}`:         `at "€1}"`,
		`{"price":1,}`:         `at "}"`,
		`{"a":` + deep + `}`:   "more than 10,000 levels",
		"// exported at night": `at "// exported at night"`,
	} {
		text := "{}\n" + line + "\n"
		r, err := NewReader(strings.NewReader(text), Options{Format: JSONLines})
		require.NoError(t, err)
		_, err = r.Next()
		require.NoError(t, err)
		_, err = r.Next()
		assert.ErrorContains(t, err, "line 2: ")
		assert.ErrorContains(t, err, want)
		assert.ErrorContains(t, err, `use LoadOptions.Format = "lines"`)
		assert.ErrorContains(t, err, "correct the JSON")

		records, _, err := readFile(t, text, Options{Format: Lines})
		require.NoError(t, err)
		assert.Equal(t, "{} "+line, values(records))
	}
}

func TestMistakesInJSONHaveTheirLine(t *testing.T) {
	many := strings.Repeat("{\"a\":\n1},\n", 1000)
	for text, want := range map[string]string{
		"[\n1,\n2\n":                "line 3: the array has no closing ]",
		"[\n1,\n{\"a\":\n":          "line 3: the JSON document has no end",
		"[" + many + "{\"a\":\nx}]": `line 2002: the input is not JSON at "x`,
		"[" + many + "\"\xfc\"]":    "line 2001: the text is not UTF-8",
	} {
		_, err := readAll(text, Options{Format: Documents})
		assert.ErrorContains(t, err, want)
	}
}
