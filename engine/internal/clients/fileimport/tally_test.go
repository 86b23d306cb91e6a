package fileimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// columnFile returns a CSV file whose column "a" has the cells, which are separated by |.
func columnFile(cells, delimiter, neighbor string) string {
	text := "a" + delimiter + "b\n"
	for cell := range strings.SplitSeq(cells, "|") {
		text += `"` + cell + `"` + delimiter + neighbor + "\n"
	}
	return text
}

func TestTextWithAFewNumbersGetsNoNote(t *testing.T) {
	for _, cells := range []string{
		"Blue Harbour|Long Winter|1984|The Mill", "1984|Heat|Up", "Heat|1984|Up", "Heat|Up|1984",
		"300|1917|Heat|Nope|Up", "Heat|9.5|Up|007|Jaws", "Heat|20,000|Up|Jaws", "東京|1984|Éloge",
		"12 Monkeys|21|8 Mile", "12A|14|7B", "1.2.3|1.3|1.3.1", "555-0100|5550101|555-0102",
		"NA|NA||Heat|Up|1984|Jaws", strings.Repeat("ok|", 50) + "404|500|503",
	} {
		for _, delimiter := range []string{",", ";"} {
			for _, neighbor := range []string{"x", "25-Sep-21", "7"} {
				text := columnFile(cells, delimiter, neighbor)
				records, notes, err := readFile(t, text, Options{HeaderLine: 1})
				require.NoError(t, err, text)
				assert.Empty(t, notes, text)
				assert.NotRegexp(t, `"a":\d`, values(records))

				piped, err := readAll(text, Options{HeaderLine: 1, Note: func(note string) { t.Error(note) }})
				require.NoError(t, err, text)
				assert.Equal(t, records, piped)
			}
		}
	}
}

func TestNumbersWithAFewWordsKeepTheirNote(t *testing.T) {
	const correct, setType = "correct or empty the fields like", "set its type to number"
	for cells, advice := range map[string]string{
		"1|2|calm|3": correct, "calm|1.5": correct, "calm|gusty|1|2|3": correct,
		"NA|NA|null|-|calm|1|2": correct, "$1,200.50|$13|(5.25)|0": correct, "<0.1|<0.2|4": correct,
		"12 %|1 200 €|12,34,567|0": correct, "ND|ND|ND|ND|ND|1|2|3": correct,
		"NA|NA|NA|1": setType, "02134|02135|10001": setType,
		"1,5|2,5E-03|3,5E-03|4": "set LoadOptions.Numbers to comma",
	} {
		_, notes, err := readFile(t, columnFile(cells, ",", "7"), Options{})
		require.NoError(t, err, cells)
		assert.Contains(t, notes, `column "a" is stored as text`, cells)
		assert.Contains(t, notes, advice, cells)
	}
}
