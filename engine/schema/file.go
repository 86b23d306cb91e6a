package schema

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// OpenFile returns a Decoder that decodes every value with the schema in a file, whatever schema ID the value has. A
// .proto file is Protobuf. Any other file is Avro or JSON Schema, according to its content.
//
// references are the files that define the Avro types or Protobuf imports that the schema uses. Imports are also
// looked up in the file's directory and its parents.
//
// Avro data does not describe itself, so the file must be the version that the data was written with. Most mismatches
// are reported, but not all can be detected.
func OpenFile(path string, references ...string) (*Decoder, error) {
	var sources []source
	for _, name := range append([]string{path}, references...) {
		s, err := readSource(name)
		if err != nil {
			return nil, fmt.Errorf("reading the schema file: %w", err)
		}
		sources = append(sources, s)
	}
	var c codec
	var err error
	switch main := sources[0]; {
	case strings.EqualFold(filepath.Ext(path), ".proto"):
		c, err = compileProtobuf(context.Background(), main, nil, func(name string) (string, bool) { return findImport(name, sources) })
	case !json.Valid([]byte(main.text)):
		err = errors.New("it is not JSON, as an Avro schema or a JSON Schema would be; a Protobuf file's name must end in .proto")
	case isJSONSchema(main.text):
		c = decodeJSON
	default:
		c, err = compileAvro(main.text, sources[1:])
	}
	if err != nil {
		return nil, fmt.Errorf("invalid schema file %s: %w", path, err)
	}
	return &Decoder{file: c}, nil
}

// readSource reads a file in UTF-8, or in UTF-16 with a byte-order mark. The source's name is the absolute path.
func readSource(path string) (source, error) {
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~/") {
		path = filepath.Join(home, path[2:])
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return source{}, err
	}
	if data, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), data); err != nil {
		return source{}, fmt.Errorf("%s: %w", path, err)
	}
	path, err = filepath.Abs(path)
	return source{filepath.ToSlash(path), string(data)}, err
}

// findImport returns the text of an imported Protobuf file. sources are the schema file and its references.
func findImport(name string, sources []source) (string, bool) {
	for _, s := range sources[1:] {
		if strings.HasSuffix(s.name, "/"+name) {
			return s.text, true
		}
	}
	for path := sources[0].name; path != filepath.Dir(path); path = filepath.Dir(path) {
		if s, err := readSource(filepath.Join(filepath.Dir(path), name)); err == nil {
			return s.text, true
		}
	}
	for _, s := range sources[1:] {
		if filepath.Base(s.name) == filepath.Base(name) {
			return s.text, true
		}
	}
	return "", false
}

func isJSONSchema(text string) bool {
	var s map[string]any
	_ = json.Unmarshal([]byte(text), &s) // an Avro schema can also be a string or an array
	return s["$schema"] != nil || s["type"] == "object" || (s != nil && s["type"] == nil && (s["properties"] != nil || s["oneOf"] != nil || s["$ref"] != nil))
}
