package fileimport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFirstRowThatLooksLikeTheOthersIsNoHeader(t *testing.T) {
	for _, column := range []string{
		"10:00:01|10:00:02", "9:30 AM|10:15 PM", "01234|10001", "007|12", "01|02", "+4930123|+4940567",
		"25-Sep-21|26-Sep-21", "Sep 25, 2021|Oct 1, 2021", "Sep-21|Oct-21", "Jan 10 12:00:01|Feb 1 09:00:00",
		"1,5|2", ".5|0.7", "$12|$1,200.50", "12%|7.5%", "5 kg|12 kg", "555-1234|555-9876", "TRUE|FALSE",
		"192.168.0.1|10.0.0.7", "al@example.com|bo@example.org", "https://example.com/|http://example.org",
		"3f2a9c1e-77b0-4c1d-9e2f-0a1b2c3d4e5f|a1b2c3d4-0000-4c1d-9e2f-5f4e3d2c1b0a",
		"LH400|BA117", "user1|user2", "2024-Q1|2024-Q2", "20240105T1000|20240105T1100",
		"A-17|B-22", "Mon 10:00|Tue 11:00", "/var/a.log|/tmp/b",
	} {
		first, second, _ := strings.Cut(column, "|")
		for _, form := range []string{"al\t%s\nbo\t%s\n", "Export\n\n%s\tal\n%s\tbo\nNA\tcy\n"} {
			text := fmt.Sprintf(form, first, second)
			_, _, err := readFile(t, text, Options{Format: CSV})
			assert.ErrorContains(t, err, fmt.Sprintf("expected a header, but %q looks like data", first), text)
		}
	}
}

func TestHeadersWithDigits(t *testing.T) {
	for _, text := range []string{
		"q1,2nd,co2\n1,2,3\n", "name,00:00,01:00\nal,5,6\n", "name,Jan-21,25-Sep-21\nal,5,6\n",
		"name,01,02\nal,5,6\n", "name,25%,50%\nal,5,6\n", "name,0-4,5-9\nal,5,6\n",
		"col1,col2\nval1,val2\n", "team1,team2,goals\nteam3,team4,2\n", "name,FY2020\nal,5\n",
		"name,ICD10\nal,J45\n",
		"address1,address2\n12 Main St,Apt 4\n", "email,ipv4\nal@example.com,192.168.0.1\n",
	} {
		records, _, err := readFile(t, text, Options{Format: CSV})
		assert.NoError(t, err, text)
		assert.Len(t, records, 1, text)
	}

	checkCSV(t, map[string]csvCase{
		"only a header": {text: "q1,2nd,co2\n"},
		"only a record": {text: "10:00:01,INFO,start\n", err: "looks like data"},
	})
}

func TestTitleOrHeaderOfOneColumn(t *testing.T) {
	const doubt, last = "is a title or the header of one column", `{"a":"x","b":"y"}`
	checkCSV(t, map[string]csvCase{
		"names":         {text: "name\nSmith, John\nDoe, Jane\n", err: doubt},
		"two words":     {text: "full name\nSmith, John\nDoe, Jane\n", err: doubt},
		"lists":         {text: "tags\na|b\nc|d\n", err: doubt},
		"postal codes":  {text: "place\nParis, 75001\nLyon, 69001\n", err: doubt},
		"sentence":      {text: "Our staff\na,b\nx,y\n", last: last},
		"blank line":    {text: "Staff\n\na,b\nx,y\n", last: last},
		"empty cells":   {text: "Staff,\na,b\nx,y\n", last: last},
		"comment":       {text: "#staff\na,b\nx,y\n", last: last},
		"tabs":          {text: "Staff\na\tb\nx\ty\n", last: last},
		"above numbers": {text: "Staff\na,b\nx,1\n", last: `{"a":"x","b":1}`},
	})
}

func TestPreamble(t *testing.T) {
	const table, last = "day,sum\n2024-01-01,3\n2024-01-02,4\n", `{"day":"2024-01-02","sum":4}`
	const doubt = "whether this is the header or a title"
	checkCSV(t, map[string]csvCase{
		"as wide as the table": {text: "Report,Sales\n\n" + table, err: doubt},
		"with a number":        {text: "Account:,12345\nPeriod:,January\n\n" + table, err: doubt},
		"a gap in the table":   {text: "day,sum\n2024-01-01,3\n\n2024-01-02,4\n", last: last},
		"a gap below the top":  {text: "day,sum\n\n2024-01-01,3\n2024-01-02,4\n", last: last},
		"three cells": {
			text: "Bank;North\nBalance;12;EUR\n\na;b;c;d\nw;x;y;1\nw;x;y;2\n",
			last: `{"a":"w","b":"x","c":"y","d":2}`,
		},
	})

	records, _, err := readFile(t, "Report,Sales\n\n"+table, Options{Format: CSV, HeaderLine: 3})
	assert.NoError(t, err)
	assert.Len(t, records, 2)
}

func TestFirstRowWhoseLabelRecursIsNoHeader(t *testing.T) {
	const doubt, last = "looks like data", `{"a":"x","b":"y"}`
	checkCSV(t, map[string]csvCase{
		"first column": {text: "good,early\nbad,wet\ngood,fine\ngood,cheap\nbad,loud\n", err: doubt},
		"last column":  {text: "early,good\nwet,bad\nfine,good\ncheap,good\n", err: doubt},
		"one column":   {text: "good\nbad\ngood\ngood\n", err: doubt},
		"once":         {text: "a,b\na,y\nx,y\nx,y\n", last: last},
		"joined files": {text: "a,b\nx,y\n" + strings.Repeat("\ufeffa,b\nx,y\n", 3), last: last},
		"beside names": {text: "a,n\na,1\na,2\nx,3\n", last: `{"a":"x","n":3}`},
	})
}

func TestWideTables(t *testing.T) {
	table := func(columns, rows int) string {
		var header strings.Builder
		for i := range columns {
			fmt.Fprintf(&header, "Q%d,", i+1)
		}
		row := strings.Repeat("Agree,", columns-1) + "Agree\n"
		return strings.TrimSuffix(header.String(), ",") + "\n" + strings.Repeat(row, rows)
	}

	// With work that grows with the square of the columns, this would take hours.
	records, _, err := readFile(t, table(10_000, 2), Options{Format: CSV})
	assert.NoError(t, err)
	assert.Len(t, records, 2)

	_, _, err = readFile(t, table(maxColumns+1, 0), Options{Format: CSV})
	assert.ErrorContains(t, err, "line 1 has more than 100000 columns")
}

func TestGuessedHeaderGetsANote(t *testing.T) {
	for text, want := range map[string]string{
		"al,Ulm\nbo,Au\n":             `line 1 is taken for the header: "al,Ulm"`,
		"\nStaff;May\nname;city\na;b": `line 2 is taken for the header: "Staff;May"`,
		"al\nbo\n":                    `line 1 is taken for the header: "al"`,
		"Our staff\na,b\nx,y\n":       "line 2 is the header",
		"name,n\nal,5\n":              "",
		"name,city\n":                 "",
	} {
		_, notes, err := readFile(t, text, Options{Format: CSV})
		assert.NoError(t, err, text)
		assert.Contains(t, notes, want, text)
		assert.Equal(t, min(len(want), 1), strings.Count(notes, "\n"), notes)
	}

	_, notes, _ := readFile(t, "al,Ulm\nbo,Au\n", Options{Format: CSV, HeaderLine: 1})
	assert.Empty(t, notes)
}
