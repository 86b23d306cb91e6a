package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"logbook/engine/internal/clients/query"
)

// OpenFile returns a Decoder that decodes every value with the schema in a file, whatever schema ID the value has,
// and also if it has none. A .proto file is Protobuf. Any other file is Avro or JSON Schema, according to its content.
//
// A Protobuf value without a schema ID does not say which message it is. It is the only one in the file that no other
// contains, or the one that follows the path, as in order.proto#Refund.
//
// references are the files that define the Avro types, Protobuf imports or contents of an Any that the schema uses.
// Imports are also looked up in the file's directory and its parents.
//
// Avro data does not describe itself, so the file must be the version that the data was written with. Most mismatches
// are reported, but not all can be detected. A file of more than 16 MiB is refused.
func OpenFile(path string, references ...string) (*Decoder, error) {
	var message string
	if m := messageSuffix.FindStringSubmatch(path); m != nil {
		path, message = m[1], m[2]
	}
	var sources []source
	for _, name := range append([]string{path}, references...) {
		s, err := readSource(name)
		if err != nil {
			return nil, fmt.Errorf("reading the schema file: %w", err)
		}
		sources = append(sources, s)
	}
	isProtobuf := strings.EqualFold(filepath.Ext(path), ".proto")
	for i := 0; i < len(sources) && !isProtobuf; i++ {
		sources[i].text = stringOrComment.ReplaceAllString(sources[i].text, "$1") // Java's Avro parser allows comments
	}
	var c codec
	var err error
	switch main := sources[0]; {
	case isProtobuf:
		c, err = compileProtoFile(filepath.Base(path), message, sources)
	case !json.Valid([]byte(main.text)) && !query.IsJSON([]byte(main.text)):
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

var (
	messageSuffix   = regexp.MustCompile(`(?i)^(.*\.proto)#([\w.]+)$`)
	stringOrComment = regexp.MustCompile(`(?s)("(?:[^"\\]|\\.)*")|/\*.*?\*/|//[^\n]*`)
)

// readSource reads a file in UTF-8, or in UTF-16 with a byte-order mark. The source's name is the absolute path.
func readSource(path string) (source, error) {
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~/") {
		path = filepath.Join(home, path[2:])
	}
	data, err := readLimited(path)
	if err != nil {
		return source{}, err
	}
	if data, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), data); err != nil {
		return source{}, fmt.Errorf("%s: %w", path, err)
	}
	path, err = filepath.Abs(path)
	return source{filepath.ToSlash(path), string(data)}, err
}

const maxFileBytes = 16 << 20

var errFileTooLarge = errors.New("the file is larger than 16 MiB; check that it is a schema")

func readLimited(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	data, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("%s: %w", path, errFileTooLarge)
	}
	return data, err
}

// findImport returns the text of a Protobuf file that main imports.
func findImport(name string, main source, references []source) (string, error) {
	for _, s := range references {
		if strings.HasSuffix(s.name, "/"+name) {
			return s.text, nil
		}
	}
	for path := main.name; path != filepath.Dir(path); path = filepath.Dir(path) {
		s, err := readSource(filepath.Join(filepath.Dir(path), name))
		if err == nil || errors.Is(err, errFileTooLarge) {
			return s.text, err
		}
	}
	for _, s := range references {
		if s != main && filepath.Base(s.name) == filepath.Base(name) {
			return s.text, nil
		}
	}
	return "", errMissingImport
}

func isJSONSchema(text string) bool {
	var s map[string]any
	_ = json.Unmarshal([]byte(text), &s) // an Avro schema can also be a string or an array
	return s["$schema"] != nil || s["type"] == "object" || (s != nil && s["type"] == nil && (s["properties"] != nil || s["oneOf"] != nil || s["$ref"] != nil))
}
