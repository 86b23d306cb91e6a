package fileimport

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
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
		"long table":   {text: "a,n\n" + strings.Repeat("x,1\n", maxHeldBytes/32) + "Total,7\n", err: total},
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

// randomReport returns a table, and the same table with totals. The first group may have one record.
func randomReport(random *rand.Rand) (plain, report string) {
	order := random.Perm(5)
	format := []string{"%d", "%d.00", `"$%d,000.00"`, "(%d)"}[random.IntN(4)]
	line := func(cells ...any) string {
		var texts []string
		for _, i := range order {
			texts = append(texts, fmt.Sprint(cells[i]))
		}
		return strings.Join(texts, ",") + "\n"
	}
	amount := func(n int) string { return fmt.Sprintf(format, n) }
	label := []string{"Total", "TOTAL:", "Subtotal", "All towns total"}[random.IntN(4)]
	items := []string{"tea", "jam"}[:1+random.IntN(2)]
	perItem := random.IntN(2) == 0

	plain = line("region", "town", "item", "amount", "year")
	report = plain
	all := 0
	for group, region := range []string{"North", "South", "East", "West"} {
		sums := map[string]int{}
		for town := range min(group, 1) + 1 + random.IntN(3) {
			for _, item := range items {
				n := 1 + random.IntN(90)
				sums[item] += n
				row := line(region, "Town "+string(rune('A'+town)), item, amount(n), 2024)
				plain, report, all = plain+row, report+row, all+n
			}
		}
		for _, item := range items {
			if perItem {
				report += line(region, label, item, amount(sums[item]), 2024)
			}
		}
		if !perItem {
			report += line(region, label, "", amount(sums["tea"]+sums["jam"]), 2024)
		}
	}
	if random.IntN(2) == 0 {
		report += line("Grand Total", "", "", amount(all), "")
	}
	return plain, report
}

func TestSkippingTotalsLeavesTheRecords(t *testing.T) {
	for seed := range uint64(300) {
		plain, report := randomReport(rand.New(rand.NewPCG(seed, 0)))
		want, _, err := readFile(t, plain, Options{})
		require.NoError(t, err, plain)

		_, _, err = readFile(t, report, Options{})
		require.ErrorContains(t, err, "looks like a total row", report)
		got, _, err := readFile(t, report, Options{Footer: "skip"})
		require.NoError(t, err, report)
		require.Equal(t, values(want), values(got), report)

		got, err = readAll(report, Options{Footer: "skip"})
		require.NoError(t, err, report)
		require.Equal(t, values(want), values(got), report)
	}
}

func TestCategoryNamedTotalIsKept(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	text := "town,brand,price,pumps\n"
	for i := range 2000 {
		brand := []string{"Shell", "Esso", "Total", fmt.Sprint("Total Access ", i)}[random.IntN(4)]
		text += fmt.Sprintf("Town %d,%s,1.%d,%d\n", i/5, brand, 70+random.IntN(30), 2+random.IntN(6))
	}

	for _, footer := range []string{"", "skip"} {
		got, _, err := readFile(t, text, Options{Footer: footer})
		require.NoError(t, err)
		assert.Len(t, got, 2000)
	}
}

func TestTotalsInALongTable(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "the table must be longer than maxHeldBytes")
	var plain, report, brands strings.Builder
	for i := range 3000 {
		rows := strings.Repeat(fmt.Sprintf("R%d,%s,7\n", i, strings.Repeat("x", 200)), 10)
		plain.WriteString(rows)
		fmt.Fprintf(&report, "%sR%d Total,all,70\n", rows, i)
		fmt.Fprintf(&brands, "R%d,Total,%d\n", i/3, 1+i*i%7)
	}

	for text, want := range map[string]int{report.String(): 30_000, plain.String() + brands.String(): 33_000} {
		got, _, err := readFile(t, "region,brand,n\n"+text, Options{Footer: "skip", HeaderLine: 1})
		require.NoError(t, err)
		assert.Equal(t, want, len(got))
	}
}

func TestUndetectedTotalGetsANote(t *testing.T) {
	const text = "region,town,n\nNorth,Total,35\nNorth,Alder,10\nNorth,Birch,25\n"
	for footer, want := range map[string]bool{"": true, "skip": true, "keep": false} {
		got, notes, err := readFile(t, text, Options{Footer: footer})
		require.NoError(t, err)
		assert.Len(t, got, 3)
		assert.Equal(t, want, strings.Contains(notes, "line 2 is stored"), notes)
	}
}

func TestFooterIsQuotedFromItsFirstRow(t *testing.T) {
	_, _, err := readFile(t, "a,n\nx,1\ny,2\nTotal,3\nAverage,1.5\n", Options{})
	assert.ErrorContains(t, err, `line 4: "Total,3" looks like`)
}

func TestNameAmongSubtotalsIsKept(t *testing.T) {
	text := "name,n\n"
	for i := range 2 * maxVotes {
		text += fmt.Sprintf("a,%d\nb,5\nGroup %d total,%d\n", i+1, i, i+6)
	}

	got, _, err := readFile(t, text+"Total Recall,1000000\n", Options{Footer: "skip"})
	require.NoError(t, err)
	assert.Len(t, got, 4*maxVotes+1)
}

func TestTotalBeyondThePipesSample(t *testing.T) {
	text := "a,n\n" + strings.Repeat("x,2\n", 2*sampleLines) + fmt.Sprintf("Total,%d\n", 4*sampleLines)
	checkCSV(t, map[string]csvCase{"total": {text: text, err: "looks like a total row"}})
}
