package schema

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"logbook/engine/record"
)

func TestSchemaFiles(t *testing.T) {
	s := readSerialized(t)
	t.Chdir("testdata")
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(readFile(t, "order_v1.avsc"))
	require.NoError(t, err)
	saved := filepath.Join(t.TempDir(), "order.json")
	require.NoError(t, os.WriteFile(saved, []byte(utf16), 0o600))
	for name, files := range map[string][]string{
		"avro v1": {saved}, "avro v2": {"order_v2.avsc", "customer.avsc", "address.avsc"}, "json": {"order.json"},
		"protobuf first": {"shop/order.proto"}, "protobuf header": {"shop/order.proto", "shop/customer.proto"},
	} {
		d, err := OpenFile(files[0], files[1:]...)
		require.NoError(t, err, name)
		got, err := d.DecodeValue(t.Context(), s.record(t, name))
		require.NoError(t, err, name)
		assert.Equal(t, decoded[name], string(got))
	}

	d, err := OpenFile("order_v1.avsc")
	require.NoError(t, err)
	_, err = d.DecodeValue(t.Context(), s.record(t, "avro v2"))
	assert.ErrorContains(t, err, "written with schema 4, does not match the schema file")
	for file, want := range map[string]string{"order_v2.avsc": "Customer", "generate.py": "must end in .proto", "absent.avsc": "absent.avsc"} {
		_, err := OpenFile(file)
		assert.ErrorContains(t, err, want)
	}
	alone := filepath.Join(t.TempDir(), "order.proto")
	require.NoError(t, os.WriteFile(alone, []byte(strings.ReplaceAll(readFile(t, "shop/order.proto"), "shop/", "elsewhere/")), 0o600))
	_, err = OpenFile(alone)
	assert.ErrorContains(t, err, "elsewhere/customer.proto")
}

func TestValuesWithoutPrefix(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"order.avsc": `/* license */ {"type":"record","name":"O","doc":"http://x", // comment
			"fields":[{"name":"id","type":"int"},{"name":"status","type":"string"}]}`,
		"order.proto":  `syntax = "proto3"; message Item { string sku = 1; } message Order { int32 id = 1; repeated Item items = 2; }`,
		"events.proto": `syntax = "proto3"; package shop; message Placed { int32 paid = 1; } message Refunded { int32 refunded = 1; }`,
		"nested.proto": `syntax = "proto3"; message M { map<string, string> m = 1; message A { int32 a = 1; } message B { int32 b = 1; } }`,
		"any.proto":    `syntax = "proto3"; import "google/protobuf/any.proto"; message E { google.protobuf.Any payload = 1; }`,
		"group.proto":  `syntax = "proto2"; message M { optional group G = 1 { optional int32 n = 2; } extensions 9; } extend M { optional bool x = 9; }`,
		"new.proto":    `edition = "2023"; message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; }`,
		"old.proto":    `syntax = "proto2"; message M { required int32 id = 1; optional int32 n = 2 [default = 5]; }`,
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	for _, c := range []struct{ files, value, want, err string }{
		{"order.avsc", "\x0e\x08paid", `{"id":7,"status":"paid"}`, ""},
		{"order.avsc", "\x00\x08paid", `{"id":0,"status":"paid"}`, ""},
		{"order.avsc", "\x00\x00\x00\x00\x01\x0e\x08paid", `{"id":7,"status":"paid"}`, ""},
		{"order.avsc", `{"id":123456789012}`, "", ""},                                     // JSON that would also decode as Avro
		{"order.avsc", "\n [10,20,30,40,50]", `{"id":5,"status":"[10,20,30,40,50]"}`, ""}, // data that is also JSON
		{"order.proto#Item", "\n [1000,2000,3000,4000,5000,60000]", `{"sku":"[1000,2000,3000,4000,5000,60000]"}`, ""},
		{"order.proto#Item", "\n\t{\"id\":12}", `{"sku":"{\"id\":12}"}`, ""},
		{"order.proto#Item", "\n\t{\"id\":123}", "", ""}, // indented JSON
		{"order.proto", "\n\t{\"id\":12}", "", ""},
		{"order.avsc", "\x0e\x08pa", "", "does not match the schema file"},
		{"order.proto", "\x08\x07\x12\x03\x0a\x01a", `{"id":7,"items":[{"sku":"a"}]}`, ""},
		{"order.proto", "", `{"id":0,"items":[]}`, ""},
		{"order.proto", "\x0a\x01a", "", "name one, as in order.proto#Item"},
		{"order.proto#Item", "\x0a\x01a\x18\x01", `{"sku":"a"}`, ""},
		{"order.proto#Item", "\x18\x01", "", "fields that message Item lacks"},
		{"events.proto", "\x08\x07", "", "the messages shop.Placed, shop.Refunded"},
		{"events.proto#shop.Refunded", "\x08\x07", `{"refunded":7}`, ""},
		{"events.proto#Refunded", "\x00\x00\x00\x00\x01\x00\x08\x07", `{"paid":7}`, ""},
		{"nested.proto", "\x00\x00\x00\x00\x01\x04\x00\x02\x08\x07", "", "can mean M.B or M.A"},
		{"nested.proto#A", "\x00\x00\x00\x00\x01\x04\x00\x02\x08\x07", `{"a":7}`, ""},
		{"nested.proto#B", "\x00\x00\x00\x00\x01\x04\x00\x02\x08\x07", `{"b":7}`, ""},
		{"any.proto events.proto", "\x0a\x13\x0a\x0dx/shop.Placed\x12\x02\x08\x07", `{"payload":{"@type":"x/shop.Placed","paid":7}}`, ""},
		{"group.proto", "\x48\x01\x0b\x10\x07\x0c", `{"G":{"n":7},"[x]":true}`, ""},
		{"new.proto", "", `{"b":0}`, ""},
		{"old.proto", "\x10\x07", `{"n":7}`, ""},
	} {
		files := strings.Fields(c.files)
		d, err := OpenFile(files[0], files[1:]...)
		require.NoError(t, err)
		got, err := d.DecodeValue(t.Context(), record.Record{Value: []byte(c.value)})
		assert.Equal(t, c.want, string(got), "%s: %q", c.files, c.value)
		if c.err == "" {
			assert.NoError(t, err, "%s: %q", c.files, c.value)
		} else {
			assert.ErrorContains(t, err, c.err, "%s: %q", c.files, c.value)
		}
	}
	_, err := OpenFile("events.proto#Paid")
	assert.ErrorContains(t, err, `no message "Paid", but shop.Placed, shop.Refunded`)
}

func TestFileSizeLimit(t *testing.T) {
	t.Chdir(t.TempDir())
	const order = `syntax = "proto3"; import "large.proto"; message Order {}`
	require.NoError(t, os.WriteFile("order.proto", []byte(order), 0o600))
	require.NoError(t, os.WriteFile("large.proto", make([]byte, maxFileBytes), 0o600))
	_, err := readSource("large.proto")
	require.NoError(t, err)

	require.NoError(t, os.Truncate("large.proto", maxFileBytes+1))
	for name, files := range map[string][]string{
		"schema":    {"large.proto"},
		"endless":   {"/dev/zero"},
		"reference": {"order.proto", "large.proto"},
		"import":    {"order.proto"},
	} {
		_, err := OpenFile(files[0], files[1:]...)
		assert.ErrorContains(t, err, "larger than 16 MiB", name)
	}
}
