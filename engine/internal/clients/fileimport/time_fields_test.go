package fileimport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestDateAndClockInTwoFields(t *testing.T) {
	for text, opt := range map[string]Options{
		"d,c\n2024-01-25,14:30\n":                   {Time: "d,c"},
		"c,d\n14:30:00,25.01.2024\n":                {Time: "c, d"},
		"D,C\n1/25/2024,2:30 PM\n":                  {Time: "d,c"},
		"d,c\n25/01/2024,14.30.00\n":                {Time: "d,c"},
		"d,c\n25-Jan-24,2:30pm\n":                   {Time: "d,c"},
		"d,c\n2024-01-25 00:00:00,14:30\n":          {Time: "d,c"},
		"d,c\n20240125,1430\n":                      {Time: "d,c", TimeFormat: "20060102 1504"},
		"d,c\n2024-01-25,15:30\n":                   {Time: "d,c", Location: time.FixedZone("", 3600)},
		"\"d,c\",d,c\n2024-01-25 14:30,x,y\n":       {Time: "d,c"},
		`{"at":{"d":"2024-01-25","c":"14:30:00Z"}}`: {Time: "at.d,at.c"},
	} {
		records, _, err := readFile(t, text, opt)
		if assert.NoError(t, err, text) {
			assert.Equal(t, "2024-01-25T14:30:00Z", formatUTC(records[0].Timestamp), text)
		}
	}

	for fields, want := range map[string]string{
		"d,e": `the field "e" is empty`, "d,x": `no field "x"`, "d,d": "not a valid time",
		"c": `use LoadOptions.Time = "d,c"`,
	} {
		_, _, err := readFile(t, "d,c,e\n2024-01-25,14:30,\n", Options{Time: fields})
		assert.ErrorContains(t, err, want, fields)
	}
}
