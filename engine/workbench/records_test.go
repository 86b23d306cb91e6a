package workbench

import (
	"encoding/xml"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func tabulateOne(caption string, r record.Record) figure.Table {
	return tabulateRecords(caption, []*query.Record{new(query.NewRecord(stream.Partition{}, r))}, nil)
}

func TestValuesBecomeCells(t *testing.T) {
	for value, want := range map[string]string{
		`{"id": 9007199254740993, "city": "Z\u00fcrich", "tags": [1, {}]}`: "id=9007199254740993 city=Zürich tags=[1,{}]",
		`{"key":"k","none":null}`:       "value.key=k none=null",
		`{"a":1,"a":2}`:                 `value={"a":1,"a":2}`,
		`{"a":{"b":1,"c":{}}}`:          "a.b=1 a.c={}",
		"\x00\x00\x00\x00\x03{\"a\":1}": "a=1",
		`{}`:                            "value={}",
		"\x00\x00\x001":                 "value=0x00000031",
		strings.Repeat("é", 300):        "value=" + strings.Repeat("é", 200) + "… (600 bytes, checksum 1000c75c)",
		`{"a":"1","b":1,"c":"01","d":"null","e":"0x00","f":"x "}`: `a="1" b=1 c=01 d="null" e="0x00" f="x "`,
	} {
		table := tabulateOne("", record.Record{Value: []byte(value)})
		var got []string
		for i := 4; i < len(table.Columns); i++ {
			got = append(got, table.Columns[i]+"="+table.Rows[0][i].Text)
		}
		assert.Equal(t, want, strings.Join(got, " "))
	}
}

func TestContentIsEscaped(t *testing.T) {
	const markup = "<img src=x>&"
	r := record.Record{Key: []byte(markup), Value: []byte(`{"` + markup + `":"\u001b[2J` + markup + `"}`), Headers: []record.Header{{Key: markup}}}
	chart := figure.Bars{Title: markup, Subtitle: markup, Labels: []string{markup}, Values: []float64{1}}
	for _, v := range []view{renderTables(tabulateOne(markup, r)), renderBars(chart, "")} {
		require.NoError(t, xml.Unmarshal([]byte(v.rich), new(struct{})))
		assert.NotContains(t, v.rich, "<img")
		assert.Contains(t, v.rich, "&lt;img src=x&gt;&amp;")
		assert.NotContains(t, v.text, "\x1b")
	}
}
