package schema

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func compileText(t testing.TB, text string) codec {
	decode, err := compileProtobuf(t.Context(), source{"a.proto", `syntax = "proto3";` + text}, nil)
	require.NoError(t, err)
	return decode
}

func TestBuiltinImportsCompile(t *testing.T) {
	var text strings.Builder
	for name := range builtinImports {
		text.WriteString(`import "` + name + `";`)
	}
	compileText(t, text.String()+`message M { string s = 1 [(confluent.field_meta) = {tags: ["PII"]}]; google.type.Money m = 2; }`)
}

func TestProtobufSchemas(t *testing.T) {
	const (
		nested = `message Placed { int32 paid = 1; } message Refunded { int32 refunded = 1; }`
		entry  = `message labelsEntry { option map_entry = true; string key = 1; int32 value = 2; }`
	)
	for _, c := range []struct{ text, data, want string }{
		// An index counts the messages that the text declares.
		{`message M { map<string, string> m = 1; ` + nested + ` }`, "\x04\x00\x00\x08\x07", `{"paid":7}`},
		{`message M { map<string, string> m = 1; ` + nested + ` }`, "\x04\x00\x02\x08\x07", `{"refunded":7}`},
		{`message M { repeated labelsEntry labels = 1; ` + entry + nested + ` }`, "\x04\x00\x02\x08\x07", `{"paid":7}`},
		// Unless only the writer's count, which includes the map, makes sense.
		{`message M { map<string, string> m = 1; ` + nested + ` }`, "\x04\x00\x04\x08\x07", `{"refunded":7}`},
		{`message M { map<string, string> m = 1; message A { int32 a = 1; } message B { string b = 1; } }`, "\x04\x00\x02\x08\x07", `{"a":7}`},

		{`message M { repeated labelsEntry labels = 1; ` + entry + ` }`, "\x00\x0a\x05\x0a\x01k\x10\x07", `{"labels":{"k":7}}`},
		{`message M { repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; } }`, "\x00\x0a\x03\x0a\x01k", `{"m":[{"key":"k"}]}`},
		{`import public "google/type/date.proto";`, "\x00\x08\x07", `{"year":7,"month":0,"day":0}`},
		{`import "validate.proto"; option (x) = 1; message M { int32 n = 1 [(validate.rules).int32.gt = 0]; } service S { rpc F(A) returns (B); }`,
			"\x00\x08\x07", `{"n":7}`},
		{`message M { E e = 1; optional int32 o = 2; enum E { option allow_alias = true; A = 0; B = 1; C = 1; } }`, "\x00\x08\x01", `{"e":"B"}`},
	} {
		got, err := decodeWithin(t, compileText(t, c.text), payload{data: []byte(c.data), framed: true})
		require.NoError(t, err, c.text)
		assert.Equal(t, c.want, got, c.text)
	}
}
