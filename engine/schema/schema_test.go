package schema

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/query"
	"logbook/engine/record"
)

// serialized is the output of testdata/generate.py.
type serialized struct {
	Schemas []struct {
		sr.SubjectSchema
		Descriptor string // what a Protobuf serializer sent
	}
	Records map[string]struct{ Value, Header string }
}

func readSerialized(t testing.TB) (s serialized) {
	require.NoError(t, json.Unmarshal([]byte(readFile(t, "testdata/serialized.json")), &s))
	return s
}

func readFile(t testing.TB, path string) string {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

func (s serialized) record(t testing.TB, name string) (r record.Record) {
	header, err := hex.DecodeString(s.Records[name].Header)
	require.NoError(t, err)
	if len(header) > 0 {
		r.Headers = []record.Header{{Key: "__value_schema_id", Value: header}}
	}
	r.Value, err = hex.DecodeString(s.Records[name].Value)
	require.NoError(t, err)
	require.NotEmpty(t, r.Value, name)
	return r
}

// startRegistry serves the schemas under the IDs and GUIDs that the serializers were given.
func (s serialized) startRegistry(t testing.TB, options ...srfake.Option) *srfake.Registry {
	fake := srfake.New(options...)
	t.Cleanup(fake.Close)
	for _, registered := range s.Schemas {
		fake.SeedSchema(registered.Subject, registered.Version, registered.ID, registered.Schema)
		fake.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			return strings.HasSuffix(r.URL.Path, "/guids/"+registered.GUID) && json.NewEncoder(w).Encode(registered.SubjectSchema) == nil
		})
	}
	return fake
}

// mustOpenRegistry returns a Decoder whose requests do not time out. On a busy machine, a large
// response can take longer than requestTimeout under the race detector.
func mustOpenRegistry(t testing.TB, address string) *Decoder {
	d, err := OpenRegistry(address)
	require.NoError(t, err)

	client := d.registry.client.OptValue(sr.HTTPClient).(*http.Client)
	require.Equal(t, requestTimeout, client.Timeout)
	client.Timeout = 0

	return d
}

const zurich = `{"city":"Zürich","country":"CH"}`

var decoded = map[string]string{
	"avro v1": `{"id":9007199254740993,"status":"paid"}`,
	"avro v2": `{"id":2,"status":"failed","customer":{"id":"c-7","address":` + zurich + `},"ship_to":` + zurich +
		`,"replaces":{"id":1,"status":"void","customer":null,"ship_to":null,"replaces":null}}`,
	"avro types": `{"price":12345678901234567890.50,"fee":-0.125,"day":"2024-02-29","at":"2024-02-29T12:00:01.234567Z","local":"2024-02-29T13:00:00",` +
		`"opens":"09:30:00.5","uuid":"00000000-0000-0000-0000-000000000001","blob":"AP8=","ratios":[0.1,"NaN"],"labels":{"gift":true,"string":"<b>"},"none":[]}`,
	"avro header": `{"id":0,"status":"new"}`,
	"json":        `{"id":3,"status":"paid"}`,
	"protobuf first": `{"id":"4","status":"PENDING","customer":{"customer_id":"c-7"},"placed_at":"2024-02-29T12:00:00Z",` +
		`"total":{"currency_code":"CHF","units":"12","nanos":0}}`,
	"protobuf second": `{"labels":{"by":"web"},"lines":[{"sku":"a"}]}`,
	"protobuf nested": `{"sku":"b"}`,
	"protobuf header": `{"sku":"c"}`,
}

func TestDecodesConfluentSerializers(t *testing.T) {
	s := readSerialized(t)
	require.Len(t, s.Records, len(decoded))
	for _, protobufAs := range []string{"the registry's text", "descriptors", "source files"} {
		for i, registered := range s.Schemas {
			if protobufAs == "descriptors" && registered.Type == sr.TypeProtobuf {
				s.Schemas[i].Schema.Schema = registered.Descriptor
			}
			if protobufAs == "source files" && registered.Type == sr.TypeProtobuf {
				s.Schemas[i].Schema.Schema = readFile(t, "testdata/"+strings.Replace(registered.Subject, "protobuf-value", "shop/order.proto", 1))
			}
		}
		d := mustOpenRegistry(t, s.startRegistry(t).URL())
		for name, want := range decoded {
			r := s.record(t, name)
			got, err := d.DecodeValue(t.Context(), r)
			require.NoError(t, err, name)
			assert.Equal(t, want, string(got), "%s, with Protobuf as %s", name, protobufAs)

			key := record.Record{Key: r.Value}
			for _, h := range r.Headers {
				key.Headers = append(key.Headers, record.Header{Key: "__key_schema_id", Value: h.Value})
			}
			got, err = d.DecodeKey(t.Context(), key)
			require.NoError(t, err, name)
			assert.Equal(t, want, string(got), "%s as a key", name)
		}
	}
}

func TestUndecodableValues(t *testing.T) {
	s := readSerialized(t)
	d := mustOpenRegistry(t, s.startRegistry(t).URL())
	avro := string(s.record(t, "avro v1").Value)
	for value, want := range map[string]string{
		avro[:len(avro)-1]:                 "does not match schema 3",
		avro + "xy":                        "2 bytes follow",
		"\x00\x00\x00\x00\x63x":            "schema 99 is not in the schema registry",
		"\x00\x00\x00\x00\x06{":            "invalid JSON",
		"\x00\x00\x00\x00\x08":             "index is malformed",
		"\x00\x00\x00\x00\x08\x02\x12":     "no Protobuf message with the index [9]",
		"\x00\x00\x00\x00\x08\x00\x1a\x05": "message shop.Order",
	} {
		_, err := d.DecodeValue(t.Context(), record.Record{Value: []byte(value)})
		assert.ErrorContains(t, err, want)
		assert.NotErrorAs(t, err, new(*failure.Error), "it must not end a query")
	}
	for _, value := range []string{"", "plain", `{"a":1}`, "\x00\x00", "\x00\x00\x00\x00\x00\x00\x00\x31"} {
		got, err := d.DecodeValue(t.Context(), record.Record{Value: []byte(value)})
		assert.NoError(t, err)
		assert.Nil(t, got, "%q names no schema", value)
	}
}

func TestKeysOfEightBytes(t *testing.T) {
	fake := srfake.New()
	t.Cleanup(fake.Close)
	const pair = `{"type":"record","name":"%s","fields":[{"name":"a","type":"int"},{"name":"b","type":"int"}]}`
	for i, subject := range []string{"orders-value", "orders-key", "stock-value", "stock-key", "shop.Pair"} {
		fake.SeedSchema(subject, 1, i+1, sr.Schema{Schema: strings.Replace(pair, "%s", "R"+string(rune('a'+i)), 1)})
	}
	d := mustOpenRegistry(t, fake.URL())
	order := []byte("\x00\x00\x00\x00\x01\x02\x04")
	for _, c := range []struct {
		key   uint64
		value []byte
		want  string
	}{
		{2<<24 | 0x844524, order, `{"a":4418,"b":18}`},
		{2<<24 | 0x844524, nil, `{"a":4418,"b":18}`},
		{2<<24 | 0x020202, order, ""}, // it does not fit
		{1<<24 | 0x844524, order, ""},
		{3<<24 | 0x844524, nil, ""},
		{4<<24 | 0x844524, order, ""},
		{5<<24 | 0x844524, order, ""},
	} {
		got, err := d.DecodeKey(t.Context(), record.Record{Key: binary.BigEndian.AppendUint64(nil, c.key), Value: c.value})
		require.NoError(t, err)
		assert.Equal(t, c.want, string(got), "%#x", c.key)
	}
}

// decodeWithin decodes data, and checks that the result is JSON within the stated limit.
func decodeWithin(t testing.TB, decode codec, in payload) (string, error) {
	out, err := decode(in)
	if err == nil {
		require.True(t, json.Valid(out), "%.200s", out)
		require.LessOrEqual(t, len(out), query.MemoryLimit(len(in.data)))
	}
	return string(out), err
}

func FuzzDecodeValue(f *testing.F) {
	s := readSerialized(f)
	d := mustOpenRegistry(f, s.startRegistry(f).URL())
	for name := range decoded {
		f.Add(s.record(f, name).Value)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		if got, err := d.DecodeValue(t.Context(), record.Record{Value: value}); err == nil && got != nil {
			require.True(t, json.Valid(got), "%s", got)
		}
	})
}
