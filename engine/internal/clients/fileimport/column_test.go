package fileimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuantitiesAreStoredAsTextWithANote(t *testing.T) {
	for cell, isQuantity := range map[string]bool{
		"$12.50": true, "-€5": true, "12 €": true, "7.5%": true, "12 kg": true, "21 °C": true,
		"9.99 EUR": true, "1,234.50": true, "12A": false, "12 Main St": false, "02134": false,
	} {
		_, notes, err := readFile(t, "a\tb\nx\t"+cell+"\n", Options{})
		require.NoError(t, err)
		require.Equal(t, isQuantity, strings.Contains(notes, `"b" is stored as text`), cell)
	}
}

func TestAFractionInAnyColumnShowsTheDecimalPoint(t *testing.T) {
	checkCSV(t, map[string]csvCase{
		"a number": {text: "volt;temp\n3.301;21.5\n", last: `{"volt":3.301,"temp":21.5}`},
		"text":     {text: "sold;version\n3.301;1.5\n3.302;beta\n", err: "may separate thousands"},
	})
}
