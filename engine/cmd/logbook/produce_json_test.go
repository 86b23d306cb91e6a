package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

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
