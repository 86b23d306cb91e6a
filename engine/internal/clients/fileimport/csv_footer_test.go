package fileimport

import (
	"strings"
	"testing"
)

func TestFooter(t *testing.T) {
	const (
		table = "name,city,n\nal,Ulm,5\nbo,Au,6\ncy,Kiel,9\n"
		last  = `{"name":"cy","city":"Kiel","n":9}`
		total = "looks like a total row"
	)
	skip := Options{Footer: "skip"}

	cases := map[string]csvCase{
		"kept": {
			text: table + "Total,,20\n", opt: Options{Footer: "keep"},
			last: `{"name":"Total","city":null,"n":20}`,
		},
		"a company":    {text: "a,n\nShell,380\nBP,240\nTotal,200\n", last: `{"a":"Total","n":200}`},
		"a film":       {text: table + "Total Recall,,1\n", last: `{"name":"Total Recall","city":null,"n":1}`},
		"a category":   {text: "a,n\nf,1\nTotal,1\nf,2\nTotal,\n", last: `{"a":"Total","n":null}`},
		"a subtotal":   {text: strings.Replace(table, "cy", "Total,,11\ncy", 1), last: last},
		"after a year": {text: "y,a,n\n2024,al,5\n2024,bo,6\n2024,Total,11\n", err: total},
		"no name":      {text: table + ",,7\n", last: `{"name":null,"city":null,"n":7}`},
		"no footer":    {text: table, opt: skip, last: last},
		"short row":    {text: table + "di\n" + "ed,Ulm,1\n", opt: skip, err: "line 5: wrong number of fields"},
		"long table":   {text: "a,n\n" + strings.Repeat("x,1\n", maxSummedCells) + "Total,7\n", err: total},
	}
	for _, footer := range []string{
		"Total,,20", "TOTAL:,,", "Grand Total,-,20", ",Total,20", ",,20", "Summe,,20", "Итого,,20",
		"Total sales,all,20", `Total,,"$20.00"`, "Total,20", "(3 rows)", "Total,,20\n\nSource: survey,,",
		"Total,,20\nAverage,,6.7\nPrinted on Monday",
	} {
		cases[footer] = csvCase{text: table + footer + "\n", err: "a total row"}
		cases["skip "+footer] = csvCase{text: table + footer + "\n", opt: skip, last: last}
	}
	checkCSV(t, cases)
}
