package schema

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBuiltinImportsCompile(t *testing.T) {
	text := `syntax = "proto3";`
	for name := range builtinImports {
		text += `import "` + name + `";`
	}
	_, err := compileProtobuf(t.Context(), source{"a.proto", text + `message M { string s = 1 [(confluent.field_meta) = {tags: ["PII"]}]; }`}, nil, nil)
	require.NoError(t, err)
}

func TestMaps(t *testing.T) {
	for _, c := range []struct{ text, data, want string }{
		// The index [0, 0] counts only declared messages.
		{`message M { map<string, string> m = 1; message N { int32 n = 1; } }`, "\x04\x00\x00\x08\x07", `{"n":7}`},
		{`message M { repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; } }`, "\x00\x0a\x03\x0a\x01k", `{"m":[{"key":"k"}]}`},
	} {
		decode, err := compileProtobuf(t.Context(), source{"a.proto", `syntax = "proto3";` + c.text}, nil, nil)
		require.NoError(t, err)
		got, err := decode([]byte(c.data), nil)
		require.NoError(t, err)
		assert.Equal(t, c.want, string(got))
	}
}
