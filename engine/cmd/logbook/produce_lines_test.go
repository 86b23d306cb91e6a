package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/fileimport"
	"logbook/engine/topic"
)

func TestLinesWarnAboutStructuredInput(t *testing.T) {
	for _, c := range []struct{ text, separator, want string }{
		{"{\n  \"id\": 1\n}\n", "", "line 1 starts a JSON document"},
		{"[{\"a\":1},\n{\"a\":2}]\n", "", "line 1 starts a JSON document"},
		{`[{"a":1},{"a":2}]`, "", "is a JSON array"},
		{`{"id":1}:{"state":"paid"}`, ":", "is split inside JSON"},
		{"0,a\n1,\"Mill Lane\nNorth\",open\n", ",", "line 2 ends inside quotes"},
		{"sep=,\na,b\n", ",", "--format csv"},
		{"<?xml version=\"1.0\"?>\n<a/>\n", "", "--format file"},
		{`{"id":1}|{"size":"5\""}`, "|", ""},
		{"[INFO] a 5\" pipe\n", "", ""},
	} {
		_, notes, err := produceCmd{separator: c.separator}.records(c.text)
		require.NoError(t, err)
		assert.Contains(t, notes, c.want)
		assert.Equal(t, c.want == "", notes == "", notes)
	}
}

// Input such as UTF-16 text or CRLF line endings is converted. Unusable input is rejected.
func TestLineInputVariants(t *testing.T) {
	keyed := produceCmd{separator: ":"}
	for name, c := range map[string]struct {
		p    produceCmd
		text string
		want []string
		note string // expected warning or error text
	}{
		"clean":                   {keyed, "a:1\nb:2\n", []string{"a=1", "b=2"}, ""},
		"no last line end":        {keyed, "a:1\nb:2", []string{"a=1", "b=2"}, ""},
		"Windows":                 {keyed, "\ufeffa:1\r\nb:2\r\n", []string{"a=1", "b=2"}, "CR LF"},
		"UTF-16":                  {keyed, utf16Text("a:1\r\nb:é", true), []string{"a=1", "b=é"}, "CR LF"},
		"UTF-16 in Cyrillic":      {keyed, utf16Text("я:1\n", true), []string{"я=1"}, ""},
		"Cyrillic without a mark": {produceCmd{}, utf16Text("я\nя\n", false), []string{"=O\x04"}, "line 2: the text has zero bytes"},
		"Windows-1250":            {keyed, "a:1\n\xa3:2\n", []string{"a=1"}, "line 2: the text is not UTF-8"},
		"a named charset":         {produceCmd{load: fileimport.Options{Charset: "windows-1250"}}, "\xa3\n", []string{"=Ł"}, ""},
		"a binary separator":      {produceCmd{separator: "\xff"}, "a\xff1\n", []string{"a=1"}, ""},
		"UTF-16 without a mark":   {keyed, utf16Text("a:1\r\n", false), nil, "line 1: the text has zero bytes"},
		"old Mac":                 {keyed, "a:1\rb:2\r", []string{"a=1", "b=2"}, "CR alone"},
		"blank lines":             {keyed, "\na:1\n\n  \nb:2\n\n", []string{"a=1", "b=2"}, "line 1 is blank"},
		"blank values":            {produceCmd{}, "a\n\nb\n", []string{"=a", "=", "=b"}, "line 2 is blank"},
		"blank nulls":             {produceCmd{null: true}, "a\n\n", []string{"=a", "=null"}, "line 2 is blank; blank lines are sent as null"},
		"raw":                     {produceCmd{raw: true}, "\ufeffa\r\n\r\n", []string{"=\ufeffa\r", "=\r"}, ""},
		"two bytes like a mark":   {produceCmd{raw: true}, "\xff\xfe\n", []string{"=\xff\xfe"}, ""},
		"no separator":            {keyed, "a:1\nb\n", []string{"a=1"}, `line 2: missing separator ":"`},
		"compacted, no key":       {produceCmd{settings: topic.Settings{"cleanup.policy": "compact"}}, "a\n", nil, "line 1: the record has no key"},
		"too large": {
			produceCmd{settings: topic.Settings{"max.message.bytes": "3"}}, "abc\nabcd\n", []string{"=abc"},
			"line 2: the record has 4 bytes, over the topic's limit of 3",
		},
		"records": {
			produceCmd{}, `{"topic":"t","partition":0,"offset":0,"key":null,"value":"a"}`,
			[]string{`={"topic":"t","partition":0,"offset":0,"key":null,"value":"a"}`}, "with --format json",
		},
		"records and --json":  {produceCmd{o: &globalFlags{json: true}}, `{"topic":"t","partition":0,"offset":0,"value":"a"}`, nil, "read it with --format json"},
		"values like records": {produceCmd{o: &globalFlags{json: true}}, `{"key":"k","value":"a"}`, []string{`={"key":"k","value":"a"}`}, "looks like a record"},
		"zero bytes":          {produceCmd{}, "a\nb\x00c", []string{"=a", "=b\x00c"}, "line 2 contains NUL bytes"},
		"zero bytes between":  {produceCmd{separator: "\x00"}, "ab\x00cd", []string{"ab=cd"}, ""},
		"bzip2":               {produceCmd{}, "BZh91AY&SY\n", nil, "is a bzip2 file"},
		"text like bzip2":     {produceCmd{}, "BZh9\n", []string{"=BZh9"}, ""},
		"PDF":                 {produceCmd{}, "%PDF-1.7\n", nil, "is a PDF file"},
		"Avro":                {produceCmd{}, "Obj\x01\x04", nil, "is a binary Avro file"},
		"CSV":                 {produceCmd{separator: ","}, "a,1\n\"b,c\",2\n", []string{"a=1", `"b=c",2`}, "line 2 is split inside quotes"},
		"quotes":              {produceCmd{separator: ","}, "\"b\",2\n", []string{`"b"=2`}, ""},
		"tombstones":          {produceCmd{separator: ":", null: true}, "a:\n", []string{"a=null"}, ""},
	} {
		got, output, err := c.p.records(c.text)
		assert.Equal(t, c.want, got, name)
		if err != nil {
			output += err.Error()
		}
		assert.Contains(t, output, c.note, name)
		assert.Equal(t, c.note == "", output == "", "%s: %s", name, output)
	}
}
