package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/clients/query"
)

// avroType is the part of an Avro schema that determines the bytes and their meaning. Names, defaults, aliases and
// documentation are not validated, because registries hold schemas that break those rules, and writers accept them.
type avroType struct {
	kind    string      // a primitive type, record, enum, fixed, array, map or union; empty for a reference
	members []*avroType // the fields of a record, the branches of a union, or the elements of an array or a map
	names   []string    // the fields of a record, or the symbols of an enum
	size    int         // of a fixed
	logical string      // the logical type; it is ignored on a kind that it does not apply to
	scale   int         // of a decimal
}

var avroPrimitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

// compileAvro returns the codec of a schema. references may be in any order.
func compileAvro(text string, references []source) (codec, error) {
	p := avroParser{named: map[string]*avroType{}}
	root, err := p.parseText(text)
	if err != nil {
		return nil, err
	}
	var invalid error
	for _, s := range references {
		if _, err := p.parseText(s.text); err != nil { // it matters only if the schema needs one of its types
			invalid = fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if err := p.link(root, map[*avroType]bool{}); err != nil {
		return nil, errors.Join(err, invalid)
	}
	return root.decode, nil
}

// avroParser parses a schema and its references.
type avroParser struct {
	named      map[string]*avroType    // by full name
	references map[*avroType][2]string // the name with the enclosing namespace, and as written
}

func (p *avroParser) parseText(text string) (*avroType, error) {
	valid, _, err := query.ReadJSON([]byte(text)) // a default can be NaN
	if err != nil {
		return nil, err
	}
	var schema any
	d := json.NewDecoder(strings.NewReader(string(valid)))
	d.UseNumber()
	if err := d.Decode(&schema); err != nil {
		return nil, err
	}
	return p.parse(schema, "")
}

func (p *avroParser) parse(schema any, namespace string) (*avroType, error) {
	switch s := schema.(type) {
	case string:
		if slices.Contains(avroPrimitives, s) {
			return &avroType{kind: s}, nil
		}
		t := &avroType{}
		if p.references == nil {
			p.references = map[*avroType][2]string{}
		}
		p.references[t] = [2]string{qualify(s, namespace), strings.TrimPrefix(s, ".")}
		return t, nil
	case []any:
		t := &avroType{kind: "union"}
		return t, p.addMembers(t, namespace, s...)
	case map[string]any:
		return p.parseObject(s, namespace)
	}
	return nil, fmt.Errorf("%.40v is not an Avro type", schema)
}

func (p *avroParser) addMembers(t *avroType, namespace string, schemas ...any) error {
	for _, s := range schemas {
		member, err := p.parse(s, namespace)
		if err != nil {
			return err
		}
		t.members = append(t.members, member)
	}
	return nil
}

func (p *avroParser) parseObject(s map[string]any, namespace string) (t *avroType, err error) {
	kind, _ := s["type"].(string)
	t = &avroType{kind: kind}
	t.setLogicalType(s)
	switch kind {
	case "array":
		return t, p.addMembers(t, namespace, s["items"])
	case "map":
		return t, p.addMembers(t, namespace, s["values"])
	case "record", "error", "enum", "fixed":
		return t, p.parseNamed(t, s, namespace)
	}
	if slices.Contains(avroPrimitives, kind) {
		return t, nil
	}
	return p.parse(s["type"], namespace)
}

func (p *avroParser) parseNamed(t *avroType, s map[string]any, namespace string) error {
	name, _ := s["name"].(string)
	if own, ok := s["namespace"].(string); ok {
		namespace = own
	}
	name = qualify(name, namespace)
	namespace = name[:max(0, strings.LastIndexByte(name, '.'))]
	if p.named[name] == nil { // a reference may repeat a type that the schema has inlined, or be another version of it
		p.named[name] = t
	}
	var ok bool
	switch t.kind {
	case "fixed":
		t.size, ok = toInt(s["size"])
		if !ok || t.size < 0 {
			t.kind = ""
			return fmt.Errorf("the fixed type %q has no valid size", name)
		}
		return nil
	case "enum":
		symbols, _ := s["symbols"].([]any)
		for _, symbol := range symbols {
			t.names = append(t.names, fmt.Sprint(symbol))
		}
		return nil
	}
	t.kind = "" // until it is complete
	fields, ok := s["fields"].([]any)
	if !ok {
		return fmt.Errorf("the record %q has no list of fields", name)
	}
	for _, f := range fields {
		field, _ := f.(map[string]any)
		t.names = append(t.names, fmt.Sprint(field["name"]))
		if err := p.addMembers(t, namespace, field["type"]); err != nil {
			return fmt.Errorf("field %v of %q: %w", field["name"], name, err)
		}
	}
	t.kind = "record"
	return nil
}

// maxScale limits the digits after a decimal's point.
const maxScale = 1 << 16

// setLogicalType ignores an invalid decimal, as the specification requires.
func (t *avroType) setLogicalType(s map[string]any) {
	t.logical, _ = s["logicalType"].(string)
	if t.logical != "decimal" {
		return
	}
	precision, _ := toInt(s["precision"])
	scale, ok := toInt(s["scale"])
	if precision < 1 || (!ok && s["scale"] != nil) || scale < 0 || scale > min(precision, maxScale) {
		t.logical = ""
	}
	t.scale = scale
}

// toInt accepts a number in quotes as well.
func toInt(v any) (int, bool) {
	n, err := strconv.Atoi(fmt.Sprint(v))
	return n, err == nil
}

func qualify(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

// link replaces the references that t depends on by the types that they name.
func (p *avroParser) link(t *avroType, seen map[*avroType]bool) error {
	if seen[t] {
		return nil
	}
	seen[t] = true
	if names, ok := p.references[t]; ok {
		named := p.named[names[0]]
		if named == nil {
			named = p.named[names[1]]
		}
		if named == nil || named.kind == "" {
			return fmt.Errorf("unknown type %q", names[1])
		}
		*t = *named
	}
	for _, member := range t.members {
		if err := p.link(member, seen); err != nil {
			return err
		}
	}
	return nil
}
