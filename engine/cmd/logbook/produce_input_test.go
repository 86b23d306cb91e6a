package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/fileimport"
	"logbook/engine/internal/defaults"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// records parses the text as "logbook produce" would, and returns the records and any warnings.
func (p produceCmd) records(text string) (got []string, notes string, err error) {
	if p.format == "" {
		p.format = "lines"
	}
	if p.encoding == "" {
		p.encoding = "text"
	}
	p.maxKeyBytes = defaults.MaxKeyBytes
	s := p.openChecked(strings.NewReader(text), func(n string) { notes += n + "\n" })
	for {
		i := s.next()
		if i.err == io.EOF {
			return got, notes, nil
		}
		if i.err != nil {
			return got, notes, i.err
		}
		line := fmt.Sprintf("%s=%s", i.record.Key, i.record.Value)
		if i.record.Value == nil {
			line += "null"
		}
		for _, h := range i.record.Headers {
			line += fmt.Sprintf(" %s:%s", h.Key, h.Value)
		}
		if !i.record.Timestamp.IsZero() {
			line += fmt.Sprint(" @", i.record.Timestamp.UnixMilli())
		}
		got = append(got, line)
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

func TestJSONInputVariants(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want []string
		err  string
	}{
		"one a line":         {`{"key":"a","value":"1"}` + "\n" + `{"value":null}` + "\n", []string{"a=1", "=null"}, ""},
		"Windows":            {"\ufeff{\"value\":\"1\"}\r\n\r\n{\"value\":\"2\"}\r\n", []string{"=1", "=2"}, ""},
		"UTF-16":             {utf16Text(`{"value":"é"}`, true), []string{"=é"}, ""},
		"blank lines":        {"\n\n{\"value\":\"1\"}\n\n{\"value\":\"2\"}\n\n", []string{"=1", "=2"}, ""},
		"an array":           {"[\n  {\"value\": \"1\"},\n  {\"value\": \"2\"}\n]\n", []string{"=1", "=2"}, ""},
		"arrays":             {`[{"value":"1"}] []` + "\n" + `[{"value":"2"}]`, []string{"=1", "=2"}, ""},
		"over several lines": {"{\n\"value\":\n\"1\"}\n{\"value\":\"2\"}", []string{"=1", "=2"}, ""},
		"objects":            {`{"key":7,"value":{"a": [1, "x y"], "b": 1.50}}`, []string{`7={"a":[1,"x y"],"b":1.50}`}, ""},
		"bytes":              {`{"value":{"base64":"/w=="}}{"value":{"base64":"_w"}}`, []string{"=\xff", "=\xff"}, ""},
		"no base64":          {`{"value":{"base64":null}}`, nil, "not valid base64"},
		"headers":            {`{"value":"","headers":{"b":"1","a":null}}`, []string{"= b:1 a:"}, ""},
		"kcat -J": {
			`{"topic":"t","partition":0,"offset":3,"tstype":"create","ts":1700000000123,"broker":1,"headers":["h","x","h",null],"key":"k","payload":"v"}`,
			[]string{"k=v h:x h: @1700000000123"}, "",
		},
		"kcat -J, binary": {`{"offset":0,"tstype":"create","payload":"\u0000é` + "\xc8" + `\u0001"}`, []string{"=\x00é\xc8\x01"}, ""},
		"kaf":             {`{"timestamp":"2024-03-01T10:00:00.250+01:00","payload":"v"}`, []string{"=v @1709283600250"}, ""},
		"rpk": {
			`{"topic":"t","key":"k","value":"v","timestamp":5,"partition":0,"offset":0,"headers":[{"key":"h","value":"x"}]}`, []string{"k=v h:x @5"}, "",
		},
		"times as printed": {
			`{"value":"","timestamp_ms":1.7e12}{"value":"","ts":1700000000000.0}{"value":"","ts":null}`, []string{"= @1700000000000", "= @1700000000000", "="}, "",
		},
		"half a millisecond": {`{"value":"","timestamp_ms":1.5}`, nil, "invalid timestamp 1.5"},
		"malformed":          {"{\"value\":\"1\"}\n\n{\"value\":\n\"2\"]\n", []string{"=1"}, "line 4: the input is not JSON"},
		"no end":             {"{\"value\":\"1\"}\n{\"value\":\"2\"", []string{"=1"}, "line 2: the JSON document has no end"},
		"unclosed array":     {"[{\"value\":\"1\"}\n", []string{"=1"}, "the array has no closing ]"},
		"no comma":           {"[{\"value\":\"1\"}\n{\"value\":\"2\"}]", []string{"=1"}, "line 2: the input is not JSON"},
		"no record":          {"{\"value\":\"1\"}\n\"2\"\n", []string{"=1"}, "line 2: expected a record"},
		"another field":      {`{"valeu":"1"}`, nil, `line 1: cannot parse JSON field "valeu": unknown field`},
		"twice":              {`{"value":"1","payload":"2"}`, nil, `duplicate field "payload"`},
		"not UTF-8":          {"{\"value\":\"\xff\"}", nil, "invalid UTF-8"},
		"lone surrogate":     {`{"value":"\ud800"}`, nil, "unpaired surrogate"},
		"a time out of range": {
			`{"value":"1","timestamp_ms":9007199254740993}`, nil, `line 1: cannot parse JSON field "timestamp_ms": the timestamp 9007199254740993 ms`,
		},
		"lines": {"a\nb\n", nil, "line 1: the input is not JSON"},
	} {
		got, notes, err := produceCmd{format: "json"}.records(c.text)
		assert.Equal(t, c.want, got, name)
		assert.Empty(t, notes, name)
		if c.err == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.err, name)
		}
	}
	_, notes, err := produceCmd{format: "json"}.records(`{"value":"1","timestamp_ms":1700000000}{"value":"2","timestamp_ms":1700000001}`)
	require.NoError(t, err)
	assert.Equal(t, 1, strings.Count(notes, "line 1 has a time in 1970"), notes)
	long := `{"value":"` + strings.Repeat("a", maxLine) + `"}`
	_, _, err = produceCmd{format: "json"}.records("{\"value\":\"\"}\n" + long)
	assert.ErrorContains(t, err, "line 2: the JSON document has more than")
}

func FuzzDocuments(f *testing.F) {
	f.Add(`[{"value":"1"},{}]`)
	f.Add(`{"headers":["a",{"name":"b","value":1}]} ]`)
	f.Fuzz(func(t *testing.T, text string) {
		got, _, _ := produceCmd{format: "json"}.records(text)
		again, _, err := produceCmd{format: "json"}.records("[" + text + "]")
		// If "[" + text + "]" parses as a JSON array of records, it must yield at least as many records as text alone.
		if err == nil && len(again) > 0 {
			require.LessOrEqual(t, len(got), len(again))
		}
	})
}

func TestUnescape(t *testing.T) {
	for in, want := range map[string]string{
		`\t`: "\t", `a\nb`: "a\nb", `\x1f`: "\x1f", `\0`: "\x00", `\001`: "\x01", `a\0b\09`: "a\x00b\x009", `\033[1m`: "\x1b[1m", `\e[0m`: "\x1b[0m", `\`: `\`,
		`\d`: `\d`, `\\`: `\`, ":": ":", `\x`: `\x`, "é": "é",
	} {
		assert.Equal(t, want, unescape(in), in)
	}
}

// Invalid input stores nothing, so retrying with corrected input creates no duplicates.
func TestProduceStoresAllOrNothing(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	dir := t.TempDir()
	good, bad := filepath.Join(dir, "good file.tsv"), filepath.Join(dir, "bad.tsv")
	require.NoError(t, os.WriteFile(good, []byte("a\t1\nb\t2\n"), 0o600))
	require.NoError(t, os.WriteFile(bad, []byte("c\t3\nd\n"), 0o600))
	for _, c := range []struct {
		in   string
		args []string
		want string
	}{
		{"a:1\nb\n", []string{"-K", ":"}, `line 2: missing separator ":" between key and value; nothing was stored`},
		{"{\"value\":\"a\"}\nb\n", []string{"--format", "json"}, "line 2: the input is not JSON"},
		{"", []string{good, bad, "-K", `\t`}, "bad.tsv: line 2: "},
		{"", []string{good, dir, good}, dir + " is a directory; nothing was stored"},
		{"", []string{os.DevNull, dir}, dir + " is a directory; nothing was stored"},
		{"", []string{filepath.Join(dir, "none")}, syscall.ENOENT.Error()},
		{"a=1", []string{"--format", "json", "-K", "="}, "--key-separator is for lines"},
	} {
		_, output, code := run(t, c.in, append(append([]string{"produce", "t"}, c.args...), "--broker", a.address)...)
		assert.NotZero(t, code, output)
		assert.Contains(t, output, c.want)
		assert.Empty(t, a.must("", "consume", "t"), output)
	}
	a.must("c\t3", "produce", "t", good, "-", "-K", `\t`)
	assert.Equal(t, "a1 b2 c3 ", a.must("", "consume", "t", "--format", "%k%s "))
}

// Interactive input is parsed line by line, without waiting for more.
func TestInteractiveInput(t *testing.T) {
	in, out := io.Pipe()
	p := produceCmd{format: "lines", encoding: "text"}
	from := p.readAsync(t.Context(), in, func(string) {})
	for _, line := range []string{"a", "", "b"} {
		_, err := io.WriteString(out, line+"\n")
		require.NoError(t, err)
		assert.Equal(t, line, string((<-from).record.Value))
	}
	require.NoError(t, out.Close())
	assert.Equal(t, io.EOF, (<-from).err)
	_, more := <-from
	assert.False(t, more)
}

// Piped input is buffered and validated before sending.
func TestReadAhead(t *testing.T) {
	record := func(value string) input { return input{record: record.Record{Value: []byte(value)}, size: len(value)} }
	synctest.Test(t, func(t *testing.T) {
		from := make(chan input, 10)
		from <- record("a")
		began := time.Now()
		held, err := readAhead(from)
		require.NoError(t, err)
		assert.Len(t, held, 1)
		assert.Equal(t, readAheadTime, time.Since(began), "read-ahead times out while the pipe is open")

		from <- record("b")
		from <- input{err: io.EOF}
		held, err = readAhead(from)
		require.NoError(t, err)
		assert.Len(t, held, 2)

		from <- record("c")
		from <- input{err: errHeaders}
		_, err = readAhead(from)
		assert.ErrorIs(t, err, errHeaders)
	})
}

// A record that exceeds the protocol's frame size is rejected, whatever max.message.bytes allows.
func TestARecordLargerThanAFrame(t *testing.T) {
	p := produceCmd{settings: topic.Settings{"max.message.bytes": "99000000"}}
	_, _, err := p.records("a\n" + strings.Repeat("x", 16<<20) + "\n")
	assert.ErrorContains(t, err, "line 2: the record has 16777216 bytes, over the native protocol's limit of 16773120")
	_, _, err = p.records("a\n" + strings.Repeat("x", maxRecordBytes) + "\n")
	assert.NoError(t, err)
}
