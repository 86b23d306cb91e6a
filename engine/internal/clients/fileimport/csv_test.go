package fileimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A csvCase is a file, and either its last record or a part of its refusal.
type csvCase struct {
	text      string
	opt       Options
	last, err string
}

// checkCSV reads each case as a file and as a pipe.
func checkCSV(t *testing.T, cases map[string]csvCase) {
	t.Helper()
	for name, c := range cases {
		c.opt.Format = CSV
		fromFile, _, fileErr := readFile(t, c.text, c.opt)
		fromPipe, pipeErr := readAll(c.text, c.opt)
		if c.err != "" {
			assert.ErrorContains(t, fileErr, c.err, name)
			assert.ErrorContains(t, pipeErr, c.err, name)
		} else if assert.NoError(t, fileErr, name) && assert.NoError(t, pipeErr, name) {
			assert.Equal(t, c.last, values(fromFile[max(0, len(fromFile)-1):]), name)
			assert.Equal(t, values(fromFile), values(fromPipe), name)
		}
	}
}

func TestPointThatMaySeparateThousands(t *testing.T) {
	const counts, doubt = "k;n\na;12\nb;19.513\n", `the point in "19.513" may separate thousands`
	number, text := map[string]string{"n": "number"}, map[string]string{"n": "text"}

	checkCSV(t, map[string]csvCase{
		"counts":           {text: counts, err: `line 3: column "n": ` + doubt},
		"quoted":           {text: "k;n\r\na;\"19.513\"\r\n", err: doubt},
		"negative":         {text: "k;n\na;-1.200\n", err: "may separate thousands"},
		"beside decimals":  {text: "k;n\n1.5;12\n2.5;19.513\n", err: doubt},
		"after the sample": {text: "k;n\n" + strings.Repeat("a;1\n", 200) + "b;19.513\n", err: doubt},
		"forced number":    {text: counts, opt: Options{Types: number}, err: doubt},
		"forced text":      {text: counts, opt: Options{Types: text}, last: `{"k":"b","n":"19.513"}`},
		"thousands":        {text: counts, opt: Options{Numbers: "comma"}, last: `{"k":"b","n":19513}`},
		"points":           {text: counts, opt: Options{Numbers: "point"}, last: `{"k":"b","n":19.513}`},
		"before a decimal": {text: counts + "c;1.5\n", last: `{"k":"c","n":1.5}`},
		"below one":        {text: "k;n\na;0.513\n", last: `{"k":"a","n":0.513}`},
		"four digits":      {text: "k;n\na;1234.513\n", last: `{"k":"a","n":1234.513}`},
		"commas":           {text: "k,n\na,19.513\n", last: `{"k":"a","n":19.513}`},
	})
}

func TestLateTextInAPipeIsNotAFraction(t *testing.T) {
	_, err := readAll("k;n\n"+strings.Repeat("a;1\n", 200)+"b;1.298.473\nc;19.513\n", Options{})
	require.ErrorContains(t, err, `line 203: column "n": the point in "19.513"`)
}
