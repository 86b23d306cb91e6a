package fileimport

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"logbook/engine/record"
)

func readAll(text string, opt Options) (records []record.Record, err error) {
	r, err := NewReader(iotest.OneByteReader(strings.NewReader(text)), opt)
	for err == nil {
		var row Row
		if row, err = r.Next(); err == io.EOF {
			return records, nil
		}
		records = append(records, row.Record)
	}
	return nil, err
}

func compress(text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = io.WriteString(z, text)
	_ = z.Close()
	return b.String()
}

func TestEverySpellingGivesTheSameRecords(t *testing.T) {
	const (
		header = "city,at,note,n\n"
		rows   = "Zürich,2024-01-31,\"a\n\"\"b\"\"\",1.50\n東京,2024-02-01,,007\n"
		clean  = header + rows
		first  = `{"city":"Zürich","at":"2024-01-31","note":"a\n\"b\"","n":"1.50"}`
		second = `{"city":"東京","at":"2024-02-01","note":null,"n":"007"}`
	)
	want := []record.Record{
		{Key: []byte("Zürich"), Value: []byte(first), Timestamp: time.Date(2024, 1, 31, 0, 0, 0, 0, time.UTC)},
		{Key: []byte("東京"), Value: []byte(second), Timestamp: time.Date(2024, 2, 1, 0, 0, 0, 0, time.UTC)},
	}
	inputs := []string{first + "\n\n" + second, "[\n  " + first + ",\n  " + strings.ReplaceAll(second, `":`, `": `) + "\n]\n"}
	for _, text := range []string{
		clean, strings.TrimSpace(clean), "sep=,\n" + clean, "Report\n" + clean, "Report,,,\n,,,\n" + clean, "Report\nExported,2024-03-01\n\n" + clean,
		"\n" + header + "\n,,,\n  \n" + rows + ",,,\n", header + clean, "city,at,note,n,,\n" + rows,
	} {
		for _, delimiter := range []string{",", ";", "\t", "|"} {
			inputs = append(inputs, strings.ReplaceAll(text, ",", delimiter))
		}
	}
	inputs = append(inputs, strings.ReplaceAll(clean, ",", ", "), "Cities, by date\n"+strings.ReplaceAll(clean, ",", ";"))
	for _, text := range inputs {
		little, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		big, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
		for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r"), little, big, compress(text)} {
			got, err := readAll(saved, Options{Key: "city", Time: "at"})
			require.NoError(t, err, "%q", saved)
			require.Equal(t, fmt.Sprint(want), fmt.Sprint(got), "%q", saved)
		}
	}
}

func TestValues(t *testing.T) {
	for _, c := range []struct {
		text       string
		opt        Options
		want, note string
	}{
		{"", Options{}, "", ""},
		{"a,b\n", Options{}, "", ""},
		{"a\nx\ny;z\n", Options{}, `{"a":"x"}{"a":"y;z"}`, "taken for the header"},
		{"Title\na,b\n1,2", Options{}, `{"a":1,"b":2}`, "line 2 is the header"},
		{",a\n0,9007199254740993\n", Options{}, `{"_index":0,"a":9007199254740993}`, ""},
		{"a;b\n1.234,5;1.2.3\n", Options{Numbers: "comma"}, `{"a":1234.5,"b":"1.2.3"}`, ""},
		{"a;b\n1,5;2.5\n", Options{Numbers: "point"}, `{"a":"1,5","b":2.5}`, ""},
		{"a,b\n\"1,5\",2\n", Options{}, `{"a":"1,5","b":2}`, "stored as text"},
		{"a,b\n1,\n", Options{Numbers: "text"}, `{"a":"1","b":""}`, ""},
		{"A\n1\n(5)\n", Options{Key: "a"}, `{"A":"1"}{"A":"(5)"}`, `column "A" is stored as text, because line 3 has "(5)"`},
		{"1:2\n", Options{Delimiter: ":", Columns: []string{"a", "b"}}, `{"a":1,"b":2}`, ""},
		{"x,\"y\nland,2024\nA,1\n", Options{HeaderLine: 2}, `{"land":"A","2024":1}`, ""},
		{"[1, 2]\n[3]\n", Options{Format: JSONLines}, `[1,2][3]`, ""},
		{`{"rows": [{}]}`, Options{}, `{"rows":[{}]}`, `element of "rows"`},
		{"\x1f\x8b\r\n\xff", Options{Format: File}, "\x1f\x8b\r\n\xff", ""},
	} {
		var values, notes string
		c.opt.Note = func(s string) { notes += s }
		records, err := readAll(c.text, c.opt)
		require.NoError(t, err, c.text)
		for _, r := range records {
			values += string(r.Value)
		}
		assert.Equal(t, c.want, values)
		assert.Contains(t, notes, c.note)
		assert.Equal(t, c.note == "", notes == "", notes)
	}
}

func TestErrorsNameLineAndCause(t *testing.T) {
	for text, want := range map[string]string{
		"Title\n\na,b\n\"x\ny\",2\n3\n": "line 6: " + csv.ErrFieldCount.Error(),
		"a,b\nx,y,z\nu,v,w\n":           "line 2: " + csv.ErrFieldCount.Error(),
		"a,b\n1,\"x\n2,y\n":             "line 2: a field starts with a quote that is not closed",
		"a,b\né,Z\xfcrich\n":            "line 2: the text is not UTF-8",
		"a;b\n1,5;2\n":                  `line 2: column "a": "1,5" may have a decimal comma`,
		"x,1\ny,2\n":                    "line 1: expected a header",
		"a,,c\n1,2,3\n":                 "line 2: column 2 contains",
		"Title\n\na\n1\n":               "line 1: cannot tell whether this is the header or a title",
		"b,c\n1,2\n":                    `line 2: no field "a"; the fields are "b", "c"`,
		"a\x00,\x00":                    "line 1: the text has zero bytes",
		"PK\x03\x04":                    "zip or Office",
		"{\"a\":1}\n{\"a\":NaN}":        "line 2: the input is not JSON",
		"[{\"a\":1},\n{\"a\":2,}]":      `line 2: the input is not JSON at "}]"`,
		"[]\n[1]":                       "line 2: found a second top-level array",
		compress("a\n1\n")[:20]:         io.ErrUnexpectedEOF.Error(),
	} {
		_, err := readAll(text, Options{Key: "a"})
		assert.ErrorContains(t, err, want, "%q", text)
	}
}

// FuzzReader checks that every record value is valid JSON, and that objectFields splits it into the same names and values as
// encoding/json does.
func FuzzReader(f *testing.F) {
	f.Add("a,\"b\\\"\"\"\n-0.5e3,\x01\n")
	f.Add(`{"a\"":{"b":["}",{}]},"\u00fc":"\\","a\"":null,"":1} {}`)
	f.Fuzz(func(t *testing.T, text string) {
		records, _ := readAll(text, Options{})
		for _, r := range records {
			require.True(t, json.Valid(r.Value), "%s", r.Value)
			want, got := map[string]json.RawMessage{}, map[string]json.RawMessage{}
			if r.Value[0] == '{' {
				require.NoError(t, json.Unmarshal(r.Value, &want))
			}
			for name, value := range objectFields(r.Value) {
				got[string(name)] = value
			}
			require.Equal(t, want, got)
		}
	})
}
