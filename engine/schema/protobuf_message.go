package schema

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protoSchema chooses the message of a Protobuf file that a payload holds, and decodes it.
type protoSchema struct {
	types    *protoTypes
	messages protoreflect.MessageDescriptors // those at the top level

	// The remaining fields are for a schema file.
	path  string
	plain protoreflect.MessageDescriptor // the message of a value without an index; nil if the file leaves it open
	named bool                           // the user chose plain
}

// compileProtobuf returns the codec of a registered schema.
func compileProtobuf(ctx context.Context, main source, references []source) (codec, error) {
	s, err := newProtoSchema(ctx, main, func(name string) (string, error) {
		i := slices.IndexFunc(references, func(s source) bool { return s.name == name })
		if i < 0 {
			return "", errMissingImport
		}
		return references[i].text, nil
	})
	return s.decode, err
}

// compileProtoFile returns the codec of the first file. message is empty, or names the type of the values without a prefix.
func compileProtoFile(path, message string, files []source) (codec, error) {
	ctx := context.Background()
	s, err := newProtoSchema(ctx, files[0], func(name string) (string, error) { return findImport(name, files[0], files[1:]) })
	if err != nil {
		return nil, err
	}
	for _, file := range files[1:] { // a file that is not imported may define the content of an Any
		_, _ = s.types.compile(ctx, file, func(name string) (string, error) { return findImport(name, file, files) }) // or else it stays bytes
	}
	s.path, s.named = path, message != ""
	if s.named {
		s.plain, err = s.findByName(message)
	} else if roots := s.roots(); len(roots) == 1 {
		s.plain = roots[0]
	}
	return s.decode, err
}

func newProtoSchema(ctx context.Context, main source, find importFinder) (*protoSchema, error) {
	types := newProtoTypes()
	file, err := types.compile(ctx, main, find)
	if err != nil {
		return nil, err
	}
	if imports := file.Imports(); file.Messages().Len() == 0 && imports.Len() == 1 && imports.Get(0).IsPublic {
		file = imports.Get(0).FileDescriptor // Confluent's serializers count the messages of the file that it stands for
	}
	return &protoSchema{types: types, messages: file.Messages()}, nil
}

// findByName returns the message with a full name, or the only one whose name ends in it.
func (s *protoSchema) findByName(name string) (protoreflect.MessageDescriptor, error) {
	name = strings.TrimPrefix(name, ".")
	if m := s.types.messages[protoreflect.FullName(name)]; m != nil {
		return m, nil
	}
	if m := s.messages.ByName(protoreflect.Name(name)); m != nil {
		return m, nil
	}
	var found []protoreflect.MessageDescriptor
	for full, m := range s.types.messages {
		if strings.HasSuffix(string(full), "."+name) {
			found = append(found, m)
		}
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("it has no message %q, but %s", name, listNames(declared(s.messages)))
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%q can mean %s; write the full name", name, listNames(found))
}

// roots returns the top-level messages that no other one contains.
func (s *protoSchema) roots() []protoreflect.MessageDescriptor {
	contained := map[protoreflect.FullName]bool{}
	for _, m := range s.types.messages {
		for i := range m.Fields().Len() {
			if inner := m.Fields().Get(i).Message(); inner != nil && !strings.HasPrefix(string(m.FullName())+".", string(inner.FullName())+".") {
				contained[inner.FullName()] = true
			}
		}
	}
	if s.messages.Len() == 1 {
		clear(contained)
	}
	return slices.DeleteFunc(declared(s.messages), func(m protoreflect.MessageDescriptor) bool { return contained[m.FullName()] })
}

func (s *protoSchema) decode(in payload) ([]byte, error) {
	if !in.framed {
		return s.decodePlain(in.data)
	}
	var format sr.ConfluentHeader
	var err error
	path, data := []int{0}, in.data
	if in.indexes == nil {
		path, data, err = format.DecodeIndex(data, maxDepth)
	} else if len(in.indexes) > 0 {
		path, _, err = format.DecodeIndex(in.indexes, maxDepth)
	}
	if err != nil {
		return nil, errors.New("the Protobuf message index is malformed")
	}
	// An index counts the messages of the schema that the writer registered. If that came from generated code, it has a
	// message for the entries of each map. A registry's text then declares those too, but a source file does not.
	message, compiled := findMessage(s.messages, path, declared), findMessage(s.messages, path, all)
	switch {
	case compiled == nil || compiled.IsMapEntry():
	case message == nil || (s.named && compiled == s.plain):
		message = compiled
	case message != compiled && (!s.named || message != s.plain):
		return s.decodeEither(message, compiled, data)
	}
	if message == nil {
		return nil, fmt.Errorf("it has no Protobuf message with the index %v", path[:min(len(path), 10)])
	}
	out, _, err := s.types.decode(message, data)
	return out, err
}

// decodeEither decodes data as the only one of two messages that it fits. If that does not decide, a registry's text does,
// as in Confluent's deserializers.
func (s *protoSchema) decodeEither(a, b protoreflect.MessageDescriptor, data []byte) ([]byte, error) {
	asA, fitA, errA := s.types.decode(a, data)
	asB, fitB, errB := s.types.decode(b, data)
	switch fitsA, fitsB := errA == nil && !fitA.unknown, errB == nil && !fitB.unknown; {
	case fitsA && !fitsB:
		return asA, nil
	case fitsB && !fitsA:
		return asB, nil
	case s.path == "":
		return asA, errA
	}
	return nil, fmt.Errorf("after a map field, its message index can mean %s or %s; use the schema registry, or name the message, as in %s#%s",
		a.FullName(), b.FullName(), s.path, a.FullName())
}

// decodePlain decodes a value that does not say which message it is. Almost any message parses as any other, so the
// fields must be known: at least one of them, or all if the message is a guess.
func (s *protoSchema) decodePlain(data []byte) ([]byte, error) {
	if s.plain == nil {
		return nil, s.askForName()
	}
	out, fit, err := s.types.decode(s.plain, data)
	guessed := !s.named && s.messages.Len() > 1
	if err == nil && fit.unknown && (guessed || !fit.known) {
		err = fmt.Errorf("it has fields that message %s lacks", s.plain.FullName())
	}
	if err != nil && guessed {
		err = fmt.Errorf("%w; %w", err, s.askForName())
	}
	return out, err
}

func (s *protoSchema) askForName() error {
	if s.messages.Len() == 0 {
		return errors.New("the file has no message")
	}
	return fmt.Errorf("the file has the messages %s; name one, as in %s#%s", listNames(declared(s.messages)), s.path, s.messages.Get(0).Name())
}

func listNames(messages []protoreflect.MessageDescriptor) string {
	var names []string
	for _, m := range messages {
		names = append(names, string(m.FullName()))
	}
	slices.Sort(names)
	return fmt.Sprintf("%.300s", strings.Join(names, ", "))
}

// findMessage follows a message index, which gives a message's position in its file and then in each enclosing message.
// counted returns the messages that have a position.
func findMessage(
	messages protoreflect.MessageDescriptors, path []int, counted func(protoreflect.MessageDescriptors) []protoreflect.MessageDescriptor,
) (found protoreflect.MessageDescriptor) {
	for _, index := range path {
		list := counted(messages)
		if index < 0 || index >= len(list) {
			return nil
		}
		found = list[index]
		messages = found.Messages()
	}
	return found
}

func all(messages protoreflect.MessageDescriptors) []protoreflect.MessageDescriptor {
	list := make([]protoreflect.MessageDescriptor, messages.Len())
	for i := range list {
		list[i] = messages.Get(i)
	}
	return list
}

// declared leaves out the messages that the compiler generated for maps.
func declared(messages protoreflect.MessageDescriptors) []protoreflect.MessageDescriptor {
	return slices.DeleteFunc(all(messages), protoreflect.MessageDescriptor.IsMapEntry)
}
