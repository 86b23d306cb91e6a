package schema

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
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
