package schema

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"logbook/engine/internal/clients/query"
)

func protoField(number protowire.Number, data string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), data))
}

const wellKnownImports = `import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
	import "google/protobuf/struct.proto"; import "google/protobuf/wrappers.proto"; import "google/protobuf/field_mask.proto";`

func TestOneFieldDoesNotHideTheOthers(t *testing.T) {
	const far = "\x08\xff\xff\xff\xff\xff\xff\x01"
	for _, c := range []struct{ kind, data, want string }{
		{"google.protobuf.Any", protoField(1, "x/pay.Refund") + protoField(2, "\x08\x07"), `{"@type":"x/pay.Refund","value":"CAc="}`},
		{"google.protobuf.Any", protoField(1, "x/M") + protoField(2, "\xff"), `{"@type":"x/M","value":"/w=="}`},
		{"google.protobuf.Any", protoField(1, "x/google.protobuf.Empty"), `{"@type":"x/google.protobuf.Empty"}`},
		{"google.protobuf.Timestamp", far, `{"seconds":"8796093022207","nanos":0}`},
		{"google.protobuf.Duration", far, `{"seconds":"8796093022207","nanos":0}`},
		{"google.protobuf.FieldMask", protoField(1, "notSnake"), `{"paths":["notSnake"]}`},
		{"google.protobuf.Value", "", `null`},
		{"google.protobuf.Value", "\x11\x01\x00\x00\x00\x00\x00\xf8\x7f", `"NaN"`},
		{"string", "K\xf6ln", "\"K\ufffdln\""},
	} {
		decode := compileText(t, wellKnownImports+`message M { string id = 1; `+c.kind+` x = 2; }`)
		got, err := decodeWithin(t, decode, payload{data: []byte("\x00" + protoField(1, "a") + protoField(2, c.data)), framed: true})
		require.NoError(t, err, c.kind)
		assert.Equal(t, `{"id":"a","x":`+c.want+`}`, got)
	}
}

func TestProtobufMemoryIsLimited(t *testing.T) {
	decode := compileText(t, wellKnownImports+`message M { repeated M all = 1; google.protobuf.Any any = 2; int32 `+strings.Repeat("n", 500)+` = 3; }`)
	nested, inAny := "", ""
	for range maxDepth + 1 {
		nested, inAny = protoField(1, nested), protoField(2, protoField(1, "M")+protoField(2, inAny))
	}
	for _, data := range []string{strings.Repeat(protoField(1, ""), 20_000), strings.Repeat("\x18\x01", 1<<20), nested, inAny} {
		_, err := decode(payload{data: []byte("\x00" + data), framed: true})
		assert.ErrorIs(t, err, query.ErrTooLarge)
	}
}

// anyAsBytes matches an Any whose content does not fit its type.
var anyAsBytes = regexp.MustCompile(`(M|Duration)","value":"[\w+/=]{4,}"`)

// libraryAccepts decodes data into m. The library panics if a map entry repeats its key with the
// wrong wire type.
func libraryAccepts(data []byte, m proto.Message) (ok bool) {
	defer func() { _ = recover() }()
	return proto.Unmarshal(data, m) == nil
}

// The reader agrees with package protojson on every message that both accept.
func FuzzProtoReader(f *testing.F) {
	types := newProtoTypes()
	file, err := types.compile(f.Context(), source{"a.proto", `syntax = "proto3";` + wellKnownImports + `
		message M { int32 a = 1; sint64 b = 2; fixed32 c = 3; double d = 4; float e = 5; bool f = 6; string g = 7; bytes h = 8; E i = 9;
			repeated sint32 j = 10; repeated M k = 11; M l = 12; map<int64, M> m = 13; map<string, E> n = 14; map<bool, sfixed64> o = 15;
			oneof choice { uint64 p = 17; M q = 16; } optional uint32 r = 18; repeated double s = 19;
			google.protobuf.Any t = 20; google.protobuf.Timestamp u = 21; google.protobuf.Duration v = 22; google.protobuf.Struct w = 23;
			google.protobuf.Int64Value x = 24; google.protobuf.FieldMask y = 25; }
		enum E { ZERO = 0; ONE = 1; }`}, func(string) (string, error) { return "", errMissingImport })
	require.NoError(f, err)
	descriptor := file.Messages().Get(0)
	var resolver protoregistry.Types
	for _, name := range []string{"M", "google.protobuf.Duration"} {
		require.NoError(f, resolver.RegisterMessage(dynamicpb.NewMessageType(types.findByURL(name))))
	}
	var previous []byte
	for _, text := range []string{
		`{"a":-1,"b":"-2","c":4294967295,"d":1e-7,"e":0.1,"f":true,"g":"é\t<","h":"AP8=","i":7,"j":[-1,2],"p":"18446744073709551615","r":0}`,
		`{"k":[{},{"a":1}],"l":{"j":[1]},"m":{"10":{},"-2":{"a":1}},"n":{"b":"ONE","a":"ZERO"},"o":{"true":"-1"},"q":{"a":1},"s":["NaN",1e21]}`,
		`{"l":{"j":[2]},"q":{"b":1},"t":{"@type":"x/M","a":1},"u":"2024-02-29T12:00:00.5Z","v":"-1.5s","w":{"a":[1,null,{"b":true}]},"x":"0","y":"a.bC"}`,
		`{"t":{"@type":"x/google.protobuf.Duration","value":"1s"},"p":1}`,
	} {
		m := dynamicpb.NewMessage(descriptor)
		require.NoError(f, protojson.UnmarshalOptions{Resolver: &resolver}.Unmarshal([]byte(text), m))
		data, err := proto.Marshal(m)
		require.NoError(f, err)
		previous = append(previous, data...) // concatenated messages are merged
		f.Add(data)
		f.Add(previous)
	}
	f.Add([]byte(protoField(15, "\x08\x01"+protoField(1, "")) + "\xff")) // see libraryAccepts
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := decodeWithin(t, func(in payload) ([]byte, error) {
			out, _, err := types.decode(descriptor, in.data)
			return out, err
		}, payload{data: data})
		if err != nil && (errors.Is(err, query.ErrTooLarge) || strings.Contains(err.Error(), "wire type")) {
			return // the library skips a field of the wrong type
		}
		m := dynamicpb.NewMessage(descriptor)
		if !libraryAccepts(data, m) {
			return
		}
		require.NoError(t, err)
		want, err := protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true, Resolver: &resolver}.Marshal(m)
		if err == nil && !anyAsBytes.MatchString(got) {
			require.JSONEq(t, string(want), got)
		}
	})
}
