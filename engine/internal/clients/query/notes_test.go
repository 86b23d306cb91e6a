package query

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// notesAfter passes values with the offsets 0, 1 and so on through a Matcher, as a scan does.
func notesAfter(t *testing.T, m *Matcher, values ...string) string {
	for i, value := range values {
		r := recordOf(value)
		r.Topic, r.Offset = "t", int64(i)
		ok, err := m.Match(t.Context(), r)
		require.NoError(t, err)
		if ok {
			require.NoError(t, m.Decode(t.Context(), r))
		}
	}
	return strings.Join(m.Notes(), "\n")
}

func TestUnreadableRecordsAreCounted(t *testing.T) {
	const unread = "2 records could not be searched for fields, such as offset 1 of t/0: "
	for value, want := range map[string]string{
		`{"a":1,"b":`:      unread + "invalid JSON: it ends too early",
		`{"a":2,"b":`:      unread + "invalid JSON: it ends too early",
		`{"a":2}{"a":1}`:   unread + `invalid JSON at "{\"a\":1}"`,
		`INFO {"a" : 1}`:   unread + "it contains JSON, but is not a JSON object",
		`"{\"a\" : 1}"`:    unread + "it contains JSON, but is not a JSON object",
		`{'a': 1}`:         unread + `invalid JSON at "'a': 1}"`,
		`"{\"a\":1}"`:      unread + "it contains JSON, but is not a JSON object",
		"\x1f\x8b\x08\x00": unread + "it is binary data, not JSON",
		"\x00\x00\x00\x00\x07a": "2 values with a schema ID, probably Avro or Protobuf, cannot be decoded " +
			"without a schema registry or a schema file, such as offset 1 of t/0",
		strings.Repeat("[", 40) + `{"a":1}` + strings.Repeat("]", 40): unread + "the path leads through more than 32 levels",
		"plain text": "",
		"":           "",
	} {
		a := NewColumn("a")
		assert.Equal(t, want, notesAfter(t, NewMatcher(fieldQuery(t, "a=1"), a), `{"a":1}`, value, value), "a filter on %q", value)
		assert.Equal(t, want, notesAfter(t, NewMatcher(Query{}, a, a), `{"a":1}`, value, value), "a column of %q", value)

		log := newFakeLog(1)
		for i, v := range []string{`{"a":1}`, value, value} {
			log.add(0, int64(i), v)
		}
		s := log.scan(t, Query{})
		_, _, err := s.Count(t.Context(), a)
		require.NoError(t, err)
		assert.Equal(t, want, strings.Join(s.Matcher.Notes(), "\n"), "a count of %q", value)
	}
	assert.Empty(t, notesAfter(t, NewMatcher(Query{Text: "a"}), `{"a":`), "a text search needs no JSON")
	assert.Contains(t, notesAfter(t, NewMatcher(Query{Decoder: prefixDecoder{new(int)}}), "\x00\x00\x00\x00\x00\x00\x00\x00\x07data"), "8-byte schema ID")
}

func TestValuesAtOnePathAreLimited(t *testing.T) {
	for name, withValues := range map[string]func(int) string{
		"an array":        func(n int) string { return "[" + strings.Repeat(`{"a":1},`, n) + "0]" },
		"a repeated name": func(n int) string { return "{" + strings.Repeat(`"a":1,`, n) + `"b":0}` },
	} {
		a, over := NewColumn("a"), withValues(maxPathValues+10)
		assert.Equal(t, maxPathValues, strings.Count(a.Value(recordOf(withValues(maxPathValues))).String(), "1"), name)
		assert.Equal(t, Missing, a.Value(recordOf(over)).Kind, "%s: a part must not pass for the whole", name)
		collected := len(appendFields(nil, members{data: []byte(over)}, "a", 0))
		assert.Equal(t, maxPathValues+1, collected, name)
		assert.Equal(t, "1 record could not be searched for fields, such as offset 1 of t/0: the path leads to more than 250000 values",
			notesAfter(t, NewMatcher(fieldQuery(t, "a=1")), `{"a":1}`, over), name)
	}
}

func TestPagesCountEachRecordOnce(t *testing.T) {
	m := NewMatcher(fieldQuery(t, "a=1"))
	m.Paged = true
	assert.Empty(t, notesAfter(t, m, `{"a":1}`, "{", "{", "{"))
	assert.Equal(t, 2, m.Settle(func(_ int, offset int64) bool { return offset >= 2 }))
	assert.Contains(t, m.Notes()[0], "2 records could not be searched for fields, such as offset 2")
}

func TestHints(t *testing.T) {
	const value = `{"value":22,"timestamp":5,"key":{"id":1},"headers_sent":1,"status":"failed"}`
	for condition, want := range map[string]string{
		"value=22":       `"value" is the record's value; for the value's field of that name, write value.value`,
		"timestamp=5":    `"timestamp" is the record's timestamp; for the value's field of that name, write value.timestamp`,
		"key.id=1":       `"key.id" is "id" in the record's key; for the value's field of that name, write value.key.id`,
		"value.value=22": "", "headers=1": "", "offset=0": "", "status=paid": "",
		"status=fail*":          `status is compared with the exact text "fail*"; a filter has one condition and no wildcards`,
		"status=failed AND a=1": `status is compared with the exact text "failed AND a=1"; a filter has one condition and no wildcards`,
	} {
		q := fieldQuery(t, condition)
		assert.Equal(t, want, notesAfter(t, NewMatcher(q), `{"status":1}`, value), condition)
		q.Decoder = prefixDecoder{new(int)}
		assert.Equal(t, want, notesAfter(t, NewMatcher(q), `ok:{"status":1}`, "ok:"+value), "%s, decoded", condition)
	}
	assert.Contains(t, notesAfter(t, NewMatcher(Query{}, NewColumn("timestamp")), `{}`, value), "write value.timestamp")
	assert.Empty(t, notesAfter(t, NewMatcher(Query{}, NewColumn("timestamp"), NewColumn("value.timestamp")), value))
}
