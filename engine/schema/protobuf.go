package schema

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// compileProtobuf returns the codec of a file. Its imports come from references, from find, which may be nil, or from
// the files that registries have built in.
func compileProtobuf(ctx context.Context, main source, references []source, find func(name string) (string, bool)) (codec, error) {
	sources := append([]source{main}, references...)
	resolve := func(name string) (protocompile.SearchResult, error) {
		if i := slices.IndexFunc(sources, func(s source) bool { return s.name == name }); i >= 0 {
			return parseProtobuf(name, sources[i].text), nil
		}
		if find != nil {
			if text, ok := find(name); ok {
				return parseProtobuf(name, text), nil
			}
		}
		if text, ok := builtinImport(name); ok {
			return parseProtobuf(name, text), nil
		}
		return protocompile.SearchResult{}, fmt.Errorf("cannot find the import %q", name)
	}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(resolve))}
	files, err := compiler.Compile(ctx, main.name)
	if err != nil {
		return nil, err
	}
	types := linker.ResolverFromFile(files[0])
	// Emit defaults, because proto3 does not store a field that is 0, false or an enum's first value.
	toJSON := protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true, AllowPartial: true, Resolver: types}
	return func(data, indexes []byte) ([]byte, error) {
		var format sr.ConfluentHeader
		var err error
		path := []int{0}
		if indexes == nil {
			path, data, err = format.DecodeIndex(data, 0)
		} else if len(indexes) > 0 {
			path, _, err = format.DecodeIndex(indexes, 0)
		}
		if err != nil {
			return nil, errors.New("the Protobuf message index is malformed")
		}
		descriptor := findMessage(files[0].Messages(), path)
		if descriptor == nil {
			return nil, fmt.Errorf("it has no Protobuf message with the index %v", path[:min(len(path), 10)])
		}
		message := dynamicpb.NewMessage(descriptor)
		if err := (proto.UnmarshalOptions{Resolver: types}).Unmarshal(data, message); err != nil {
			return nil, fmt.Errorf("message %s: %w", descriptor.FullName(), err)
		}
		text, err := toJSON.Marshal(message)
		if err != nil {
			return nil, fmt.Errorf("message %s: %w", descriptor.FullName(), err)
		}
		return decodeJSON(text, nil) // protojson varies its white space on purpose
	}, nil
}

// mapEntryOption appears in text that a registry generated from a descriptor, but is illegal in a source file. Without
// it, the map is decoded as a list of keys and values.
var mapEntryOption = regexp.MustCompile(`option\s+map_entry\s*=\s*true\s*;`)

// parseProtobuf accepts a file as source text or, as some clients register it, as a descriptor in base64.
func parseProtobuf(name, text string) protocompile.SearchResult {
	var file descriptorpb.FileDescriptorProto
	if data, err := base64.StdEncoding.DecodeString(text); err == nil && proto.Unmarshal(data, &file) == nil {
		file.Name = &name
		setJSONNames(file.MessageType)
		return protocompile.SearchResult{Proto: &file}
	}
	return protocompile.SearchResult{Source: strings.NewReader(mapEntryOption.ReplaceAllString(text, ""))}
}

// setJSONNames fills in the JSON names that Python's descriptors omit and the compiler requires. Output does not use them.
func setJSONNames(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		for _, f := range m.Field {
			if f.JsonName == nil {
				f.JsonName = f.Name
			}
		}
		setJSONNames(m.NestedType)
	}
}

// findMessage follows a message index, which gives a message's position in its file and then in each enclosing message.
func findMessage(messages protoreflect.MessageDescriptors, path []int) (found protoreflect.MessageDescriptor) {
	for _, index := range path {
		if index < 0 || index >= messages.Len() {
			return nil
		}
		if found = messages.Get(index); found.IsMapEntry() {
			// The writer counted only the messages in the source text, and not those that the compiler adds for maps.
			var declared []protoreflect.MessageDescriptor
			for i := range messages.Len() {
				if m := messages.Get(i); !m.IsMapEntry() {
					declared = append(declared, m)
				}
			}
			if index >= len(declared) {
				return nil
			}
			found = declared[index]
		}
		messages = found.Messages()
	}
	return found
}
