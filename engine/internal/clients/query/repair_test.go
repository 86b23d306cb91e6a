package query

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"logbook/engine/record"
)

const byteOrderMark = "\ufeff"

func TestAlmostJSONIsMatched(t *testing.T) {
	const clean = `{"city":"Köln","note":"NaN \" NaN"}`
	values := []string{
		`{"a":NaN,"b":[Infinity,-Infinity],"city":"K\u00f6ln","note":"NaN \" NaN"}`, byteOrderMark + clean, clean + "\x00",
		"{\"city\":\"K\xf6ln\",\"note\":\"NaN \\\" NaN\"}", "{\"raw\":\"a\n\tb\"," + clean[1:], "\x00\x00\x00\x00\x01" + byteOrderMark + clean,
	}
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		value, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(clean)
		require.NoError(t, err)
		values = append(values, value)
	}
	for _, value := range values {
		r := record.Record{Key: []byte(value), Value: []byte(value)}
		for _, q := range []Query{fieldQuery(t, "city=Köln"), fieldQuery(t, `key.note=NaN " NaN`), {Text: "KÖLN"}} {
			assert.True(t, matches(t, q, r), "%q: %+v", value, q)
		}
		assert.NotEmpty(t, recordOf(value).Fields(1), "%q", value)
		assert.Equal(t, value, string(NewColumn("value").Value(recordOf(value)).Data), "the whole value stays as stored")
	}
	assert.True(t, matches(t, fieldQuery(t, "b=-Infinity"), record.Record{Value: []byte(values[0])}))
}

func TestUTF16WithoutAMarkIsCounted(t *testing.T) {
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		for _, text := range []string{`{"a":1}`, `[{"a":1}]`, `[ {"a":1}]`, ` {"a":1}`} {
			value, err := unicode.UTF16(order, unicode.IgnoreBOM).NewEncoder().String(text)
			require.NoError(t, err)

			m := NewMatcher(fieldQuery(t, "a=1"))
			match, err := m.Match(t.Context(), recordOf(value))
			require.NoError(t, err)
			assert.False(t, match, "%q", value)
			assert.Contains(t, m.Notes()[0], "1 record could not be searched for fields", "%q", value)
		}
	}
}
