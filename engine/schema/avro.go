package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/avro"

	"logbook/engine/internal/query"
)

// compileAvro returns the codec of a schema. references may be in any order.
func compileAvro(text string, references []source) (codec, error) {
	var cache avro.SchemaCache
	// Parse whichever references have their own references defined, until no more do. One that remains is either needed,
	// which the schema's own error reports, or another version of a type that is already defined.
	for pending, before := slices.Clone(references), -1; len(pending) != before; {
		before = len(pending)
		pending = slices.DeleteFunc(pending, func(s source) bool {
			_, err := cache.Parse(s.text)
			return err == nil
		})
	}
	s, err := cache.Parse(text)
	if err != nil {
		// Some clients register a schema with its references inlined as well as listed.
		alone, aloneErr := avro.Parse(text)
		if aloneErr != nil {
			return nil, err
		}
		s = alone
	}
	root, types := s.Root(), avroTypes{}
	types.define(root)
	return func(data, _ []byte) ([]byte, error) {
		var v any
		rest, err := s.Decode(data, &v, avro.TaggedUnions())
		if err != nil {
			return nil, err
		}
		if len(rest) > 0 {
			return nil, fmt.Errorf("%d bytes follow the Avro value", len(rest))
		}
		return types.appendJSON(nil, root, "", v), nil
	}, nil
}

// avroTypes holds a schema's named types by their full names.
type avroTypes map[string]*avro.SchemaNode

func isNamed(n *avro.SchemaNode) bool {
	return n.Type == "record" || n.Type == "error" || n.Type == "enum" || n.Type == "fixed"
}

func fullName(n *avro.SchemaNode) string {
	if n.Namespace == "" || strings.Contains(n.Name, ".") {
		return n.Name
	}
	return n.Namespace + "." + n.Name
}

func (types avroTypes) define(n *avro.SchemaNode) {
	if n == nil {
		return
	}
	if isNamed(n) {
		types[fullName(n)] = n
	}
	for i := range n.Fields {
		types.define(&n.Fields[i].Type)
	}
	for i := range n.Branches {
		types.define(&n.Branches[i])
	}
	types.define(n.Items)
	types.define(n.Values)
}

// resolve replaces a reference by the type that it names. prefix is the enclosing namespace and a dot, or empty.
func (types avroTypes) resolve(n *avro.SchemaNode, prefix string) *avro.SchemaNode {
	if named := types[prefix+n.Type]; named != nil {
		return named
	}
	if named := types[n.Type]; named != nil {
		return named
	}
	return n
}

// appendJSON appends a decoded value as people expect to read it. Unlike in Avro's JSON encoding, a union is just its
// value, and logical types are dates, times and decimals instead of their underlying integers and bytes.
func (types avroTypes) appendJSON(out []byte, n *avro.SchemaNode, prefix string, v any) []byte {
	n = types.resolve(n, prefix)
	switch v := v.(type) {
	case []any:
		out = append(out, '[')
		for _, item := range v {
			out = append(types.appendJSON(out, n.Items, prefix, item), ',')
		}
		return append(bytes.TrimSuffix(out, []byte(",")), ']')
	case map[string]any:
		for i := range n.Branches {
			branch := types.resolve(&n.Branches[i], prefix)
			tag := branch.Type
			if isNamed(branch) {
				tag = fullName(branch)
			}
			if value, ok := v[tag]; ok {
				return types.appendJSON(out, branch, prefix, value)
			}
		}
		out = append(out, '{')
		if n.Values != nil {
			for _, key := range slices.Sorted(maps.Keys(v)) {
				out = append(types.appendJSON(append(appendString(out, key), ':'), n.Values, prefix, v[key]), ',')
			}
		} else {
			name := fullName(n)
			prefix = name[:strings.LastIndexByte(name, '.')+1]
			for i := range n.Fields {
				f := &n.Fields[i]
				out = append(types.appendJSON(append(appendString(out, f.Name), ':'), &f.Type, prefix, v[f.Name]), ',')
			}
		}
		return append(bytes.TrimSuffix(out, []byte(",")), '}')
	}
	return appendScalar(out, n, v)
}

func appendScalar(out []byte, n *avro.SchemaNode, v any) []byte {
	switch v := v.(type) {
	case string:
		return appendString(out, v)
	case int32:
		return strconv.AppendInt(out, int64(v), 10)
	case int64:
		return strconv.AppendInt(out, v, 10)
	case float32:
		if name := nonFiniteName(float64(v)); name != "" {
			return appendString(out, name)
		}
	case float64:
		if name := nonFiniteName(v); name != "" {
			return appendString(out, name)
		}
	case *big.Rat:
		digits, _ := v.FloatPrec()
		return append(out, v.FloatString(max(digits, n.Scale))...)
	case time.Time:
		layout := time.RFC3339Nano
		if n.LogicalType == "date" {
			layout = time.DateOnly
		} else if strings.HasPrefix(n.LogicalType, "local-") {
			layout = "2006-01-02T15:04:05.999999999"
		}
		return appendString(out, v.UTC().Format(layout))
	case time.Duration: // a time of day
		if v < 0 || v >= 24*time.Hour {
			return appendString(out, v.String())
		}
		return appendString(out, time.Time{}.Add(v).Format("15:04:05.999999"))
	case [16]byte:
		return fmt.Appendf(out, `"%x-%x-%x-%x-%x"`, v[:4], v[4:6], v[6:8], v[8:10], v[10:])
	case avro.Duration:
		return fmt.Appendf(out, `{"months":%d,"days":%d,"milliseconds":%d}`, v.Months, v.Days, v.Milliseconds)
	}
	text, _ := json.Marshal(v) // null, a boolean, a finite number, or bytes, which become base64
	return append(out, text...)
}

// nonFiniteName returns the string that stands for a number that JSON lacks, as in Protobuf's JSON mapping.
func nonFiniteName(f float64) string {
	switch {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	}
	return ""
}

func appendString(out []byte, s string) []byte {
	return query.Value{Kind: query.String, Data: []byte(s)}.AppendJSON(out)
}
