package recordjson

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/wire"
)

// FuzzJSON checks that records round-trip through JSON byte for byte.
func FuzzJSON(f *testing.F) {
	f.Add([]byte("key"), []byte("value"), "name", []byte("x"), true)
	f.Add([]byte{0xff, 0xfe}, []byte{}, "", []byte{0}, false)
	f.Add([]byte("<&>\u2028"), []byte("\r"), "a", []byte(nil), false)
	f.Fuzz(func(t *testing.T, key, value []byte, name string, header []byte, twice bool) {
		name = string([]rune(name)) // header names must be valid UTF-8
		in := wire.Record{Key: key, Value: value, Timestamp: new(int64(7)), Headers: []wire.Header{{Key: name, Value: header}}}
		if twice {
			in.Headers = append(in.Headers, in.Headers[0])
		}
		line, err := json.Marshal(New("t", 0, in))
		require.NoError(t, err)
		out, err := Parse(line)
		require.NoError(t, err, string(line))
		want := record.Record{Key: key, Value: value, Timestamp: time.UnixMilli(7)}
		for _, h := range in.Headers {
			want.Headers = append(want.Headers, record.Header{Key: h.Key, Value: h.Value})
		}
		require.True(t, want.Equal(out), "%s\n%+v", line, out)
	})
}
