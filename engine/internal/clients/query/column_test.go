package query

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/stream"
)

func recordOf(value string) *Record {
	return new(NewRecord(stream.Partition{}, record.Record{Value: []byte(value)}))
}

func TestFieldNamesAreColumns(t *testing.T) {
	r := recordOf(`{"a": {"b": 1, "c": {}}, "key": {"x": 2}, "value": {"y": 3}, "offset": 4, "": 5, "list": [{"n": 6}, {"n": 7}]}`)
	var got []string
	for _, f := range r.Fields(8) {
		got = append(got, f.Name+"="+f.Value.String())
		assert.Equal(t, f.Value, NewColumn(f.Name).Value(r), f.Name)
	}
	assert.Equal(t, []string{"a.b=1", "a.c={}", "value.key.x=2", "value.value.y=3", "value.offset=4", "=5", `list=[{"n":6},{"n":7}]`}, got)
	assert.Equal(t, "[6,7]", NewColumn("list.n").Value(r).String())
	assert.Nil(t, recordOf(`{"a.b": 1, "a": {"b": 2}}`).Fields(8), "two fields would share a column")
}

// Any bytes give valid JSON Lines, and a top-level field has the value that encoding/json finds.
func FuzzColumn(f *testing.F) {
	for _, value := range []string{order, `{"a":`, `{"a"`, `{"a`, `{"`, `[[[`, `{"a":"\`, `{"a":[1,]}`, `{"a":}`, `[,]`, `{}`, "\x00\x00\x00\x00\x01{", "\xff"} {
		f.Add(value, "a")
		f.Add(value, "items[1].tags.0")
	}
	f.Add(`{"long":"`+strings.Repeat("x", 1<<16)+`","a":1}`, "a")
	f.Add(strings.TrimPrefix(strings.TrimSuffix(wideObject(0, 40), "}"), `{"":`), "39")
	f.Fuzz(func(t *testing.T, value, path string) {
		r := recordOf(value)
		line := AppendJSONLine(nil, append(RecordColumns(), NewColumn(path)), r)
		require.True(t, json.Valid(line), "%s", line)
		matches(t, Query{Fields: []Condition{{NewColumn(path), "1"}}}, r.Record)
		var object map[string]any
		if !utf8.ValidString(value) || json.Unmarshal([]byte(value), &object) != nil {
			return
		}
		for _, field := range r.Fields(1) {
			var got any
			require.NoError(t, json.Unmarshal(field.Value.AppendJSON(nil), &got))
			require.Equal(t, object[NewColumn(field.Name).path], got)
			if !strings.ContainsAny(field.Name, ".[") {
				require.Equal(t, field.Value, NewColumn(field.Name).Value(r))
			}
		}
	})
}
