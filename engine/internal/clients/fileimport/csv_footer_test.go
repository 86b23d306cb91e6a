package fileimport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
		"a category":   {text: "a,n\nf,1\nTotal,4\nf,2\nTotal,\n", last: `{"a":"Total","n":null}`},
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

func TestSubtotalsThatNameTheirGroup(t *testing.T) {
	for name, n := range map[string][]any{
		"currency": {`"$1,000.00"`, "$20.00", `"$1,020.00"`, "$5.00", "$6.00", "$11.00"},
		"rounded":  {"10.3", "20.3", "30.7", "5.1", "6.1", "11.2"},
	} {
		for _, label := range []string{"%s Total", "Total %s"} {
			t.Run(name+" "+label, func(t *testing.T) {
				text := fmt.Sprintf("region,item,amount\nNew York,a,%s\nNew York,b,%s\n"+
					fmt.Sprintf(label, "New York")+",,%s\nS,a,%s\nS,b,%s\n"+fmt.Sprintf(label, "S")+",,%s\n", n...)

				_, _, err := readFile(t, text, Options{})
				require.ErrorContains(t, err, "line 4: ")
				got, _, err := readFile(t, text, Options{Footer: "skip"})
				require.NoError(t, err)
				assert.Len(t, got, 4)
			})
		}
	}
}

func TestSubtotals(t *testing.T) {
	const (
		north, south = "item,region,n\na,north,10\nb,north,20\n", "c,south,5\nd,south,7\n"
		east         = "e,east,4\n"
	)
	want, _, err := readFile(t, north+south+east, Options{})
	require.NoError(t, err)

	for _, totals := range [][3]string{
		{"Subtotal,,30", "", ""},
		{"Subtotal,,30", "Subtotal,,12", "Subtotal,,4\nTotal,,46"},
		{"north Total,,30", "south Total,,12", "east Total,,4\nGrand Total,,46"},
		{"Total north,,30", "Total south,,12\nTotal west,,42", ""},
		{"Total,north,30", "Total,south,12", "Total,east,4"},
		{",Subtotal,30\nAverage,,15\n", ",Subtotal,12\nAverage,,6\n", "Printed on Monday"},
		{"Sub-total:,,$30.00", "Sub-total:,,$12.00", ""},
	} {
		text := north + totals[0] + "\n" + south + totals[1] + "\n" + east + totals[2]
		checkCSV(t, map[string]csvCase{text: {text: text, err: `line 4: "`}})

		got, notes, err := readFile(t, text, Options{Footer: "skip"})
		require.NoError(t, err, text)
		assert.Equal(t, values(want), values(got), text)
		assert.Contains(t, notes, "the first is line 4", text)
	}

	checkCSV(t, map[string]csvCase{
		"kept": {
			text: north + "Subtotal,,30\n" + east, opt: Options{Footer: "keep"},
			last: `{"item":"e","region":"east","n":4}`,
		},
	})
	for _, record := range []string{"Total,France,17", "Total,,17", "Dim Sum,,3", "Total Recall,,1"} {
		got, _, err := readFile(t, north+record+"\n"+south, Options{Footer: "skip"})
		require.NoError(t, err, record)
		assert.Len(t, got, 5, record)
	}
}
