package schema

import (
	"errors"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"logbook/engine/internal/clients/query"
)

const wellKnownPackage = "google.protobuf"

// wellKnownWriter returns the writer of a type that has its own JSON form, or nil. A value for which that form does not
// exist, such as a Timestamp after the year 9999, is written as an ordinary message.
func wellKnownWriter(m protoreflect.MessageDescriptor) func(*protoReader, protoreflect.MessageDescriptor, []occurrence, int) error {
	if m.FullName().Parent() != wellKnownPackage || m.Fields().ByNumber(1) == nil {
		return nil
	}
	switch m.Name() {
	case "Any":
		return (*protoReader).anyMessage
	case "Timestamp", "Duration", "FieldMask":
		return (*protoReader).formatted
	case "Value":
		return (*protoReader).dynamicValue
	case "Struct", "ListValue", "BoolValue", "BytesValue", "StringValue", "DoubleValue", "FloatValue", "Int32Value", "Int64Value", "UInt32Value", "UInt64Value":
		return (*protoReader).wrapped
	}
	return nil
}

func (r *protoReader) wrapped(m protoreflect.MessageDescriptor, all []occurrence, depth int) error {
	return r.field(m.Fields().ByNumber(1), occurrencesOf(all, 1), depth)
}

func (r *protoReader) dynamicValue(_ protoreflect.MessageDescriptor, all []occurrence, depth int) error {
	if len(all) == 0 {
		r.write("null")
		return nil
	}
	return r.field(all[0].field, firstField(all), depth)
}

// formatted writes a type whose JSON form is a string.
func (r *protoReader) formatted(m protoreflect.MessageDescriptor, all []occurrence, depth int) error {
	seconds := integer(protoreflect.Int64Kind, lastData(occurrencesOf(all, 1)))
	nanos := int32(integer(protoreflect.Int32Kind, lastData(occurrencesOf(all, 2))))
	var value proto.Message
	switch m.Name() {
	case "Timestamp":
		value = &timestamppb.Timestamp{Seconds: seconds, Nanos: nanos}
	case "Duration":
		value = &durationpb.Duration{Seconds: seconds, Nanos: nanos}
	default:
		mask := &fieldmaskpb.FieldMask{}
		for _, o := range all {
			mask.Paths = append(mask.Paths, string(o.data))
		}
		value = mask
	}
	text, err := protojson.Marshal(value)
	if err != nil {
		return r.object(m, all, depth)
	}
	r.json = append(r.json, text...)
	return nil
}

// anyMessage writes an Any. If its type is unknown or does not fit, the content stays bytes.
func (r *protoReader) anyMessage(_ protoreflect.MessageDescriptor, all []occurrence, depth int) error {
	url, data := lastData(occurrencesOf(all, 1)), lastData(occurrencesOf(all, 2))
	if len(url)+len(data) == 0 {
		r.write("{}")
		return nil
	}
	r.write(`{"@type":`)
	if err := r.writeString(url); err != nil {
		return err
	}
	r.write(",")
	if m := r.types.findByURL(string(url)); m != nil {
		start := len(r.json)
		err := r.anyContent(m, data, depth+1)
		if err == nil || errors.Is(err, query.ErrTooLarge) {
			r.end('}')
			return err
		}
		r.json = r.json[:start]
	}
	r.writeName("value")
	err := r.writeBytes(data)
	r.end('}')
	return err
}

func (r *protoReader) anyContent(m protoreflect.MessageDescriptor, data []byte, depth int) error {
	if wellKnownWriter(m) != nil {
		r.writeName("value")
		return r.message(m, data, depth)
	}
	defer r.releaseTo(r.working)
	if err := r.enter(depth); err != nil {
		return err
	}
	all, err := r.split(m, data)
	if err != nil {
		return err
	}
	return r.members(m, all, depth)
}
