package schema

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// protoTypes holds the types of some compiled Protobuf files and their imports.
type protoTypes struct {
	files      map[protoreflect.FileDescriptor]bool
	messages   map[protoreflect.FullName]protoreflect.MessageDescriptor
	extensions map[extensionKey]protoreflect.FieldDescriptor

	mu sync.Mutex // the compiler loads files concurrently
	// mapEntries has the messages that a file declares with the option map_entry. A registry writes them when it turns a
	// serializer's descriptor into text. The compiler refuses the option, and sets it only on the entries that it generates.
	mapEntries map[protoreflect.FullName]bool
}

type extensionKey struct {
	message protoreflect.FullName
	number  protoreflect.FieldNumber
}

func newProtoTypes() *protoTypes {
	return &protoTypes{
		files: map[protoreflect.FileDescriptor]bool{}, messages: map[protoreflect.FullName]protoreflect.MessageDescriptor{},
		extensions: map[extensionKey]protoreflect.FieldDescriptor{}, mapEntries: map[protoreflect.FullName]bool{},
	}
}

// compile adds a file. Its imports come from find, or from the files that registries have built in. An import that is
// missing is an error only if a field needs it, because many define nothing but options.
func (t *protoTypes) compile(ctx context.Context, main source, find importFinder) (protoreflect.FileDescriptor, error) {
	known := protocompile.WithStandardImports(protocompile.ResolverFunc(func(name string) (protocompile.SearchResult, error) {
		text, err := resolveImport(name, main, find)
		if err != nil {
			return protocompile.SearchResult{}, err
		}
		file, err := t.parse(name, text)
		return protocompile.SearchResult{Proto: file}, err
	}))
	var missing []string
	compiler := protocompile.Compiler{Resolver: protocompile.ResolverFunc(func(name string) (protocompile.SearchResult, error) {
		result, err := known.FindFileByPath(name)
		if !errors.Is(err, errMissingImport) {
			return result, err
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		missing = append(missing, name)
		return protocompile.SearchResult{Proto: &descriptorpb.FileDescriptorProto{Name: &name}}, nil
	})}
	files, err := compiler.Compile(ctx, main.name)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil && len(missing) > 0 {
		return nil, fmt.Errorf("%w; cannot find the imports %q", err, slices.Sorted(slices.Values(missing)))
	}
	if err != nil {
		return nil, err
	}
	t.add(files[0])
	return files[0], nil
}

func (t *protoTypes) add(file protoreflect.FileDescriptor) {
	if t.files[file] {
		return
	}
	t.files[file] = true
	_ = walk.Descriptors(file, func(d protoreflect.Descriptor) error { // fails only if this function does
		if m, ok := d.(protoreflect.MessageDescriptor); ok && t.messages[m.FullName()] == nil {
			t.messages[m.FullName()] = m
		}
		if f, ok := d.(protoreflect.FieldDescriptor); ok && f.IsExtension() {
			t.extensions[extensionKey{f.ContainingMessage().FullName(), f.Number()}] = f
		}
		return nil
	})
	for i := range file.Imports().Len() {
		t.add(file.Imports().Get(i).FileDescriptor)
	}
}

// parse accepts a file as source text or, as some registries return it, as a descriptor in base64. It removes the
// services and options, which have no bearing on the bytes.
func (t *protoTypes) parse(name, text string) (*descriptorpb.FileDescriptorProto, error) {
	file := &descriptorpb.FileDescriptorProto{}
	if data, err := base64.StdEncoding.DecodeString(text); err != nil || proto.Unmarshal(data, file) != nil {
		handler := reporter.NewHandler(nil)
		tree, err := parser.Parse(name, strings.NewReader(text), handler)
		if err != nil {
			return nil, err
		}
		result, err := parser.ResultFromAST(tree, false, handler)
		if err != nil {
			return nil, err
		}
		file = result.FileDescriptorProto()
	} else {
		file.Name = &name
		_ = walk.DescriptorProtos(file, func(name protoreflect.FullName, d proto.Message) error {
			if m, ok := d.(*descriptorpb.DescriptorProto); ok && m.GetOptions().GetMapEntry() {
				m.Options.MapEntry = nil
				t.declareMapEntry(name)
			}
			return nil
		})
	}
	file.Service = nil
	dropOptions(file.Options)
	return file, walk.DescriptorProtos(file, func(name protoreflect.FullName, d proto.Message) error {
		switch d := d.(type) {
		case *descriptorpb.DescriptorProto:
			if slices.ContainsFunc(d.GetOptions().GetUninterpretedOption(), isMapEntryOption) {
				t.declareMapEntry(name)
			}
			for _, r := range d.ExtensionRange {
				r.Options = nil
			}
			dropOptions(d.Options)
		case *descriptorpb.FieldDescriptorProto:
			if d.JsonName == nil { // Python's descriptors omit it, and the compiler requires it
				d.JsonName = d.Name
			}
			dropOptions(d.Options)
		case *descriptorpb.EnumDescriptorProto:
			dropOptions(d.Options)
		case *descriptorpb.EnumValueDescriptorProto:
			d.Options = nil
		case *descriptorpb.OneofDescriptorProto:
			d.Options = nil
		}
		return nil
	})
}

func (t *protoTypes) declareMapEntry(name protoreflect.FullName) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mapEntries[name] = true
}

func isMapEntryOption(o *descriptorpb.UninterpretedOption) bool {
	return o.GetName()[0].GetNamePart() == "map_entry" && o.GetIdentifierValue() == "true"
}

// dropOptions removes the options that were parsed from text, except an edition's own features.
func dropOptions(options proto.Message) {
	m := options.ProtoReflect()
	if !m.IsValid() {
		return
	}
	list, kept := m.Mutable(m.Descriptor().Fields().ByName("uninterpreted_option")).List(), 0
	for i := range list.Len() {
		name := list.Get(i).Message().Interface().(*descriptorpb.UninterpretedOption).GetName()
		if name[0].GetNamePart() == "features" && !slices.ContainsFunc(name, (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension) {
			list.Set(kept, list.Get(i))
			kept++
		}
	}
	list.Truncate(kept)
}

// isMap reports whether a field is a map, in either way to declare one.
func (t *protoTypes) isMap(f protoreflect.FieldDescriptor) bool {
	entry := f.Message()
	if entry == nil || f.Cardinality() != protoreflect.Repeated || (!entry.IsMapEntry() && !t.mapEntries[entry.FullName()]) {
		return false
	}
	key := entry.Fields().ByNumber(1)
	return key != nil && key.Message() == nil && entry.Fields().ByNumber(2) != nil
}

// findByURL returns the type of a google.protobuf.Any, or nil. The well-known types need no import.
func (t *protoTypes) findByURL(url string) protoreflect.MessageDescriptor {
	name := protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])
	if m := t.messages[name]; m != nil || name.Parent() != wellKnownPackage {
		return m
	}
	d, _ := protoregistry.GlobalFiles.FindDescriptorByName(name)
	m, _ := d.(protoreflect.MessageDescriptor)
	return m
}
