package fileimport

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWordsAboveFigures(t *testing.T) {
	const (
		rows, last = "A,1.5\nB,2.5\n", `{"site":"B","temp":2.5}`
		units      = "site,temp\nname,degC\n" + rows
		title      = "Sales report,Northern region\nsite,temp\n" + rows
		doubt      = "has words where the rows below have numbers"
	)
	names := []string{"site", "temp"}

	checkCSV(t, map[string]csvCase{
		"units":          {text: units, err: `HeaderLine = 2 and LoadOptions.Columns = []string{"site", "temp"}`},
		"units skipped":  {text: units, opt: Options{HeaderLine: 2, Columns: names}, last: last},
		"two rows":       {text: "site,temp\n,degC\n,Avg\n" + rows, err: "HeaderLine = 3 and"},
		"below a title":  {text: "Station 7\n" + units, opt: Options{HeaderLine: 2}, err: "HeaderLine = 3 and"},
		"with a ratio":   {text: "a,b,c\nm,1,m3/s\n1,2,3\n", err: doubt},
		"above dates":    {text: "at,b\nUTC,\n25-Sep-21,x\n26-Sep-21,y\n", err: doubt},
		"forced number":  {text: units, opt: Options{Types: map[string]string{"temp": "number"}}, err: doubt},
		"header as data": {text: "a,b\n" + rows, opt: Options{Columns: names}, err: "HeaderLine = 1 and"},
		"title":          {text: title, err: "below a title, use LoadOptions.HeaderLine = 2;"},
		"title skipped":  {text: title, opt: Options{HeaderLine: 2}, last: last},
		"narrower title": {text: "Report,May\na,b,c\n1,2,3\n", err: "HeaderLine = 2;"},
		"a record": {
			text: units, opt: Options{Types: map[string]string{"temp": "text"}},
			last: `{"site":"B","temp":"2.5"}`,
		},
	})

	for _, text := range []string{
		"site,temp\nC,n/a\n" + rows, "site,temp\nC,\n" + rows, "site,temp\nC,off\n" + rows + "D,off\n",
		"id,temp\n1,off\n2,5\n3,6\n", "mail,n\nal@example.com,off\nbo@example.com,5\ncy@example.com,6\n",
		"site,temp\nsite,temp\n" + rows, "site,temp\nC,**\n" + rows,
		"site,temp\nC,#DIV/0!\n" + rows, "site,temp\nA,about 3\n" + rows,
	} {
		_, _, err := readFile(t, text, Options{})
		assert.NoError(t, err, text)
	}
}
