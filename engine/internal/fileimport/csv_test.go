package fileimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNoteAboutThousands(t *testing.T) {
	const note = `line 3: "19.513" in column "n" is stored as a fraction; ` +
		"if its point separates thousands, set LoadOptions.Numbers to comma\n"
	const counts = "k;n\na;12\nb;19.513\n"

	for name, c := range map[string]struct {
		text       string
		opt        Options
		last, note string
	}{
		"counts":          {counts, Options{}, "19.513", note},
		"once":            {counts + "c;1.200\n", Options{}, "1.200", note},
		"quoted":          {"k;n\r\na;12\r\nb;\"19.513\"\r\n", Options{}, "19.513", note},
		"beside decimals": {"k;n\n1.5;12\n2.5;19.513\n", Options{}, "19.513", note},
		"forced number":   {counts, Options{Types: map[string]string{"n": "number"}}, "19.513", note},
		"forced text":     {counts, Options{Types: map[string]string{"n": "text"}}, `"19.513"`, ""},
		"advice followed": {counts, Options{Numbers: "comma"}, "19513", ""},
		"points declared": {counts, Options{Numbers: "point"}, "19.513", ""},
		"after a decimal": {"k;n\na;1.5\nb;19.513\n", Options{}, "19.513", ""},
		"below one":       {"k;n\na;0.513\n", Options{}, "0.513", ""},
		"four digits":     {"k;n\na;1234.513\n", Options{}, "1234.513", ""},
		"commas":          {"k,n\na,19.513\n", Options{}, "19.513", ""},
	} {
		records, notes, err := readFile(t, c.text, c.opt)
		require.NoError(t, err, name)
		assert.Contains(t, string(records[len(records)-1].Value), `"n":`+c.last+"}", name)
		assert.Equal(t, c.note, notes, name)
	}
}

func TestLateTextInAPipeIsNotAFraction(t *testing.T) {
	var notes []string
	opt := Options{Note: func(s string) { notes = append(notes, s) }}

	_, err := readAll("k;n\n"+strings.Repeat("a;1\n", 200)+"b;1.298.473\nc;19.513\n", opt)
	require.NoError(t, err)
	require.Len(t, notes, 2)
	assert.Contains(t, notes[0], `"1.298.473" is stored as text`)
	assert.Contains(t, notes[1], `"19.513" in column "n" is stored as a fraction`)
}
