package schema

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/avro"

	"logbook/engine/internal/clients/query"
)

func TestAvroValues(t *testing.T) {
	for _, c := range []struct{ schema, data, want string }{
		{`"bytes"`, "hello", `"aGVsbG8="`},
		{`{"type":"map","values":"int"}`, "\x06\x02b\x02\x02a\x04\x02b\x06\x00", `{"a":2,"b":3}`},
		{`{"type":"array","items":"int"}`, "\x03\x04\x02\x04\x02\x06\x00", `[1,2,3]`},
		{`{"type":"bytes","logicalType":"big-decimal"}`, "\x06\x02\x85\x04", `-1.23`},
		{`{"type":"fixed","name":"u","size":16,"logicalType":"uuid"}`, strings.Repeat("\xab", 16), `"abababab-abab-abab-abab-abababababab"`},
		{`{"type":"fixed","name":"d","size":12,"logicalType":"duration"}`, "\x01\x00\x00\x00\x02\x00\x00\x00\x03\x00\x00\x00",
			`{"months":1,"days":2,"milliseconds":3}`},
		{`{"type":"long","logicalType":"timestamp-nanos"}`, "\x01", `"1969-12-31T23:59:59.999999999Z"`},
		{`{"type":"long","logicalType":"time-micros"}`, "\x01", `"-1µs"`},
	} {
		decode, err := compileAvro(c.schema, nil)
		require.NoError(t, err)
		got, err := decodeWithin(t, decode, payload{data: []byte(c.data), framed: true})
		require.NoError(t, err, c.schema)
		assert.Equal(t, c.want, got)
	}
}

func TestAvroMemoryIsLimited(t *testing.T) {
	doubling := `{"type":"record","name":"r0","fields":[]}`
	for i := range 40 {
		doubling = fmt.Sprintf(`{"type":"record","name":"r%d","fields":[{"name":"a","type":%s},{"name":"b","type":"r%d"}]}`, i+1, doubling, i)
	}
	count := func(n int64) string { return string(binary.AppendVarint(nil, n)) }
	const empty = `{"type":"record","name":"e","fields":[]}`
	for schema, data := range map[string]string{
		doubling:                          "",
		`{"type":"array","items":"null"}`: count(1<<60) + "\x00",
		`{"type":"array","items":{"type":"array","items":` + empty + `}}`:          count(10_000) + strings.Repeat(count(4000)+"\x00", 10_000) + "\x00",
		`{"type":"record","name":"r","fields":[{"name":"a","type":["null","r"]}]}`: strings.Repeat("\x02", 100_000) + "\x00",
	} {
		decode, err := compileAvro(schema, nil)
		require.NoError(t, err)
		_, err = decode(payload{data: []byte(data)})
		assert.ErrorIs(t, err, query.ErrTooLarge, "%.80s", schema)
	}
}

// The reader agrees with an Avro library, for the types whose JSON form is the obvious one.
func FuzzAvroReader(f *testing.F) {
	const text = `{"type":"record","name":"r","fields":[{"name":"n","type":"long"},{"name":"u","type":["null","int","string","bytes","r"]},
		{"name":"e","type":{"type":"enum","name":"e","symbols":["a","b"]}},{"name":"m","type":{"type":"map","values":{"type":"array","items":"boolean"}}}]}`
	decode, err := compileAvro(text, nil)
	require.NoError(f, err)
	library := avro.MustParse(text)
	f.Add([]byte("\x0e\x08\x01\x04\x02x\x00\x00\x02\x04\x02k\x04\x01\x00\x00\x02a\x00\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := decodeWithin(t, decode, payload{data: data})
		var v any
		if rest, libraryErr := library.Decode(data, &v); libraryErr != nil || len(rest) > 0 {
			return
		}
		if err != nil {
			require.ErrorContains(t, err, "boolean") // the library takes any byte for one
			return
		}
		want, err := json.Marshal(v)
		require.NoError(t, err)
		if !strings.ContainsRune(got, utf8.RuneError) { // different keys can become the same
			require.JSONEq(t, string(want), got)
		}
	})
}
