package schema

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protoReader converts Protobuf's wire format to its standard JSON mapping, with the field names of the .proto file and
// with default values, because proto3 does not store a field that is 0, false or an enum's first value.
//
// Package protojson cannot be used for this: it has no limit on memory, and gives up the whole message for one field.
type protoReader struct {
	output
	types *protoTypes
	fit   protoFit
}

// protoFit says whether the data has fields that its message declares, and fields that it does not.
type protoFit struct{ known, unknown bool }

func (t *protoTypes) decode(m protoreflect.MessageDescriptor, data []byte) ([]byte, protoFit, error) {
	r := protoReader{stored: len(data), types: t}
	if err := cmp.Or(r.message(m, data, 0), r.check(0)); err != nil {
		return nil, r.fit, fmt.Errorf("message %s: %w", m.FullName(), err)
	}
	return r.json, r.fit, nil
}

// occurrence is one stored value of a field, or one packed run of them.
type occurrence struct {
	field  protoreflect.FieldDescriptor
	data   []byte // without the tag and any length
	packed bool
}

const occurrenceSize = 48

var errMalformedProtobuf = errors.New("invalid Protobuf wire format")

// split returns the fields that data has, in the order of their declaration and then the extensions. The caller must
// release the working memory.
func (r *protoReader) split(m protoreflect.MessageDescriptor, data []byte) (all []occurrence, err error) {
	for len(data) > 0 {
		number, wire, tag := protowire.ConsumeTag(data)
		if tag < 0 || number > protowire.MaxValidNumber {
			return nil, errMalformedProtobuf
		}
		size := protowire.ConsumeFieldValue(number, wire, data[tag:])
		if size < 0 {
			return nil, errMalformedProtobuf
		}
		o := occurrence{field: m.Fields().ByNumber(number), data: data[tag : tag+size]}
		data = data[tag+size:]
		if o.field == nil {
			o.field = r.types.extensions[extensionKey{m.FullName(), number}]
		}
		if o.field == nil {
			r.fit.unknown = true
			continue
		}
		r.fit.known = true
		if err := o.unwrap(wire); err != nil {
			return nil, err
		}
		r.working += occurrenceSize
		if err := r.check(0); err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	all = dropReplaced(m, all)
	slices.SortStableFunc(all, func(a, b occurrence) int {
		if x, y := a.field.IsExtension(), b.field.IsExtension(); x && y {
			return cmp.Compare(a.field.FullName(), b.field.FullName())
		} else if x {
			return 1
		} else if y {
			return -1
		}
		return cmp.Compare(a.field.Index(), b.field.Index())
	})
	return all, nil
}

// unwrap checks the wire type, and removes a length or a group's end.
func (o *occurrence) unwrap(wire protowire.Type) error {
	want := wireType(o.field.Kind())
	o.packed = wire == protowire.BytesType && want != wire && o.field.Message() == nil && o.field.Cardinality() == protoreflect.Repeated
	switch {
	case wire != want && !o.packed:
		return fmt.Errorf("field %s is stored with wire type %d, which does not fit its type %v", o.field.FullName(), wire, o.field.Kind())
	case wire == protowire.BytesType:
		o.data, _ = protowire.ConsumeBytes(o.data)
	case wire == protowire.StartGroupType:
		o.data, _ = protowire.ConsumeGroup(o.field.Number(), o.data)
	}
	return nil
}

func wireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}

// dropReplaced removes the members of a oneof that another member follows.
func dropReplaced(m protoreflect.MessageDescriptor, all []occurrence) []occurrence {
	if m.Oneofs().Len() == 0 {
		return all
	}
	type state struct {
		last     protoreflect.FieldDescriptor
		replaced bool
	}
	states := make([]state, m.Oneofs().Len())
	for i, o := range slices.Backward(all) {
		oneof := o.field.ContainingOneof()
		if oneof == nil {
			continue
		}
		s := &states[oneof.Index()]
		s.last = cmp.Or(s.last, o.field)
		s.replaced = s.replaced || s.last != o.field
		if s.replaced {
			all[i].field = nil
		}
	}
	return slices.DeleteFunc(all, func(o occurrence) bool { return o.field == nil })
}

// occurrencesOf returns the occurrences of the field with a number, from the result of split.
func occurrencesOf(all []occurrence, number protoreflect.FieldNumber) []occurrence {
	start := slices.IndexFunc(all, func(o occurrence) bool { return o.field.Number() == number })
	if start < 0 {
		return nil
	}
	return firstField(all[start:])
}

func firstField(all []occurrence) []occurrence {
	if n := slices.IndexFunc(all, func(o occurrence) bool { return o.field != all[0].field }); n >= 0 {
		return all[:n]
	}
	return all
}

// lastData returns the value that counts for a field that is not repeated, or nil.
func lastData(stored []occurrence) []byte {
	if len(stored) == 0 {
		return nil
	}
	return stored[len(stored)-1].data
}

// releaseTo returns to an earlier amount of working memory.
func (r *protoReader) releaseTo(working int) { r.working = working }

func (r *protoReader) message(m protoreflect.MessageDescriptor, data []byte, depth int) error {
	defer r.releaseTo(r.working)
	if err := r.enter(depth); err != nil {
		return err
	}
	all, err := r.split(m, data)
	if err != nil {
		return err
	}
	if write := wellKnownWriter(m); write != nil {
		return write(r, m, all, depth)
	}
	return r.object(m, all, depth)
}

func (r *protoReader) object(m protoreflect.MessageDescriptor, all []occurrence, depth int) error {
	r.write("{")
	err := r.members(m, all, depth)
	r.end('}')
	return err
}

func (r *protoReader) members(m protoreflect.MessageDescriptor, all []occurrence, depth int) error {
	for i, fields := 0, m.Fields(); i < fields.Len() || len(all) > 0; i++ {
		var f protoreflect.FieldDescriptor
		if i < fields.Len() {
			f = fields.Get(i)
		} else {
			f = all[0].field
		}
		var stored []occurrence
		if len(all) > 0 && all[0].field == f {
			stored = firstField(all)
			all = all[len(stored):]
		} else if f.HasPresence() {
			continue
		}
		r.writeName(f.TextName())
		if err := r.field(f, stored, depth); err != nil {
			return err
		}
		r.write(",")
	}
	return nil
}

func (r *protoReader) field(f protoreflect.FieldDescriptor, stored []occurrence, depth int) error {
	switch {
	case r.types.isMap(f):
		return r.entries(f.Message(), stored, depth)
	case f.Cardinality() == protoreflect.Repeated:
		return r.list(f, stored, depth)
	case f.Message() == nil || len(stored) < 2:
		return r.value(f, lastData(stored), depth)
	}
	defer r.releaseTo(r.working)
	var merged []byte // a message that is stored in several parts
	for _, o := range stored {
		merged = append(merged, o.data...)
	}
	r.working += len(merged)
	return r.value(f, merged, depth)
}

func (r *protoReader) list(f protoreflect.FieldDescriptor, stored []occurrence, depth int) error {
	r.write("[")
	for _, o := range stored {
		for data, first := o.data, !o.packed; first || len(data) > 0; first = false {
			size := len(data)
			if o.packed {
				size = protowire.ConsumeFieldValue(f.Number(), wireType(f.Kind()), data)
			}
			if size < 0 {
				return errMalformedProtobuf
			}
			if err := r.value(f, data[:size], depth); err != nil {
				return err
			}
			r.write(",")
			data = data[size:]
		}
	}
	r.end(']')
	return nil
}

// entries writes a map, sorted by key. Of several entries with one key, the last counts.
func (r *protoReader) entries(m protoreflect.MessageDescriptor, stored []occurrence, depth int) error {
	type entry struct {
		key   []byte
		value []occurrence
	}
	defer r.releaseTo(r.working)
	key, value := m.Fields().ByNumber(1), m.Fields().ByNumber(2)
	all := make([]entry, len(stored))
	for i, o := range stored {
		parts, err := r.split(m, o.data)
		if err != nil {
			return err
		}
		all[i] = entry{lastData(occurrencesOf(parts, 1)), occurrencesOf(parts, 2)}
	}
	compare := func(a, b entry) int { return compareKeys(key.Kind(), a.key, b.key) }
	slices.SortStableFunc(all, compare)
	r.write("{")
	for i, e := range all {
		if i+1 < len(all) && compare(e, all[i+1]) == 0 {
			continue
		}
		start := len(r.json)
		if err := r.value(key, e.key, depth); err != nil {
			return err
		}
		if r.json[start] != '"' {
			r.json = append(slices.Insert(r.json, start, '"'), '"')
		}
		r.write(":")
		if err := r.field(value, e.value, depth+1); err != nil {
			return err
		}
		r.write(",")
	}
	r.end('}')
	return nil
}

func compareKeys(kind protoreflect.Kind, a, b []byte) int {
	switch kind {
	case protoreflect.StringKind:
		return bytes.Compare(a, b)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return cmp.Compare(uint64(integer(kind, a)), uint64(integer(kind, b)))
	}
	return cmp.Compare(integer(kind, a), integer(kind, b))
}

// integer returns the value of a stored number, or the bits of one that is not a signed integer. It returns 0 for nil.
func integer(kind protoreflect.Kind, data []byte) int64 {
	var bits uint64
	switch wireType(kind) {
	case protowire.Fixed32Type:
		low, _ := protowire.ConsumeFixed32(data)
		bits = uint64(low)
	case protowire.Fixed64Type:
		bits, _ = protowire.ConsumeFixed64(data)
	default:
		bits, _ = protowire.ConsumeVarint(data)
	}
	switch kind {
	case protoreflect.BoolKind:
		return int64(min(bits, 1))
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return int64(int32(bits))
	case protoreflect.Uint32Kind:
		return int64(uint32(bits))
	case protoreflect.Sint32Kind:
		return protowire.DecodeZigZag(uint64(uint32(bits)))
	case protoreflect.Sint64Kind:
		return protowire.DecodeZigZag(bits)
	}
	return int64(bits)
}

// value writes one value of a field. nil stands for the type's zero value.
func (r *protoReader) value(f protoreflect.FieldDescriptor, data []byte, depth int) error {
	kind := f.Kind()
	switch kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return r.message(f.Message(), data, depth+1)
	case protoreflect.StringKind:
		return r.writeString(data)
	case protoreflect.BytesKind:
		return r.writeBytes(data)
	}
	switch n := integer(kind, data); kind {
	case protoreflect.BoolKind:
		r.json = strconv.AppendBool(r.json, n != 0)
	case protoreflect.FloatKind:
		writeFloat(&r.output, math.Float32frombits(uint32(n)))
	case protoreflect.DoubleKind:
		writeFloat(&r.output, math.Float64frombits(uint64(n)))
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		r.json = append(strconv.AppendInt(append(r.json, '"'), n, 10), '"')
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		r.json = append(strconv.AppendUint(append(r.json, '"'), uint64(n), 10), '"')
	case protoreflect.EnumKind:
		r.writeEnum(f.Enum(), n)
	default:
		r.writeInt(n)
	}
	return r.check(0)
}

func (r *protoReader) writeEnum(e protoreflect.EnumDescriptor, n int64) {
	if e.FullName() == wellKnownPackage+".NullValue" {
		r.write("null")
	} else if v := e.Values().ByNumber(protoreflect.EnumNumber(n)); v != nil {
		r.json = appendString(r.json, []byte(v.Name()))
	} else {
		r.writeInt(n)
	}
}
