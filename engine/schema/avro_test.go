package schema

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRulesThatDoNotAffectTheBytesAreIgnored(t *testing.T) {
	for _, c := range []struct{ field, data, want string }{
		{`"type":"string","default":null,"order":"sideways","aliases":7`, "\x02x", `"x"`},
		{`"type":["null","int"],"default":0`, "\x02\x02", `1`},
		{`"type":"float","default":NaN`, "\x00\x00\x80\x3f", `1`},
		{`"type":{"type":"enum","name":"1st-kind","symbols":["in progress","é","é"],"default":"x"}`, "\x00", `"in progress"`},
		{`"type":{"type":"bytes","logicalType":"decimal","precision":64,"scale":127}`, "\x02\x05", `"BQ=="`},
		{`"type":{"type":"bytes","logicalType":"decimal"}`, "\x02\x05", `"BQ=="`},
		{`"type":{"type":"bytes","logicalType":"decimal","precision":"4","scale":"2"}`, "\x02\x05", `0.05`},
		{`"type":{"type":"string","logicalType":"date"}`, "\x02x", `"x"`},
		{`"type":{"type":"int","logicalType":"timestamp-millis"}`, "\x02", `1`},
		{`"type":{"type":"string","logicalType":"uuid"}`, "\x02x", `"x"`},
		{`"type":{"type":"fixed","name":"f","size":"1","logicalType":"duration"}`, "\x05", `"BQ=="`},
		{`"type":{"type":{"type":"array","items":["null","db-1.shop.Value"]}}`, "\x04\x00\x02\x00\x00", `[null,{"a b":[]}]`},
	} {
		decode, err := compileAvro(`{"type":"record","name":"Value","namespace":"db-1.shop","fields":[{"name":"a b",`+c.field+`}]}`, nil)
		require.NoError(t, err, c.field)
		got, err := decodeWithin(t, decode, payload{data: []byte(c.data)})
		require.NoError(t, err, c.field)
		assert.Equal(t, `{"a b":`+c.want+`}`, got)
	}
}

func TestInvalidAvroSchemas(t *testing.T) {
	for text, want := range map[string]string{
		`"Order"`: `unknown type "Order"`, `{"type":"array"}`: "not an Avro type", `{"type":"fixed","name":"f"}`: "no valid size",
		`{"type":"record","name":"r"}`: "no list of fields", `{"type":`: "invalid JSON",
	} {
		_, err := compileAvro(text, nil)
		assert.ErrorContains(t, err, want)
	}
}

func FuzzCompileAvro(f *testing.F) {
	f.Add(readFile(f, "testdata/types.avsc"), []byte("\x02\x05\x00\x00"))
	f.Add(`{"type":"record","name":"r","fields":[{"name":"a","type":"r"}]}`, []byte{})
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		if decode, err := compileAvro(text, nil); err == nil {
			decodeWithin(t, decode, payload{data: data})
		}
	})
}
