package lab

import (
	"bytes"
	"encoding/gob"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/janpfeifer/gonb/gonbui/protocol"
)

// maxValueName keeps the file of a saved value below the limit on the length of a file's name.
const maxValueName = 100

// Save keeps a copy of a value under a name, so that later cells can [Load] it. The value stays
// until a cell saves another under that name, or the kernel restarts. A notebook's test has values
// of its own. Outside a notebook and its test, a value lasts as long as the process.
//
// Save panics if the value would not come back whole: if it has an unexported field, a function, a
// channel or an interface that is not nil, two pointers to one variable, or an empty []byte that is
// not nil. As in package gob, other empty slices come back as nil, and a time keeps its offset but
// not the name of its zone.
func Save[T any](name string, value T) {
	must(saveValue(name, &savedValue[T]{value}))
}

// Load returns a copy of the value that [Save] last kept under a name:
//
//	rows := lab.Load[[]Row]("rows")
//
// It panics if there is none, or if that value had another type.
func Load[T any](name string) T {
	var saved savedValue[T]
	if err := loadValue(name, &saved); err != nil {
		panic(fmt.Sprintf("lab: cannot load %q: %v%s", name, err, adviseOnInitializer()))
	}
	return saved.Value
}

// savedValue lets gob encode any value, even a nil pointer.
type savedValue[T any] struct{ Value T }

// savedType precedes a saved value.
type savedType struct {
	Name  string // as the user writes it, such as []Row
	Shape string // the name, with the definition of every type in it
}

// saveValue stores a *savedValue.
func saveValue(name string, saved any) error {
	if name == "" || len(name) > maxValueName {
		return fmt.Errorf("cannot save a value as %q; use a name of 1 to %d bytes", name, maxValueName)
	}

	value := reflect.ValueOf(saved).Elem().Field(0)
	if err := checkWhole(value); err != nil {
		return fmt.Errorf("cannot save %q, because it would not come back whole: %w", name, err)
	}

	var data bytes.Buffer
	encoder := gob.NewEncoder(&data)
	err := encoder.Encode(savedType{nameType(value.Type()), describeType(value.Type())})
	if err == nil {
		err = encoder.Encode(saved)
	}
	if err == nil {
		err = openValueStore().write(name, data.Bytes())
	}
	if err != nil {
		return fmt.Errorf("cannot save %q: %w", name, err)
	}
	return nil
}

// loadValue fills a *savedValue.
func loadValue(name string, saved any) error {
	rerun := fmt.Sprintf("run the cell that calls lab.Save(%q, …)", name)

	store := openValueStore()
	data, err := store.read(name)
	if errors.Is(err, fs.ErrNotExist) || len(name) > maxValueName {
		if names := store.names(); len(names) > 0 {
			return fmt.Errorf("the saved values are %q; correct the name, or %s", names, rerun)
		}
		return fmt.Errorf("nothing has been saved since the kernel started; %s", rerun)
	}
	if err != nil {
		return err
	}

	decoder := gob.NewDecoder(bytes.NewReader(data))
	var stored savedType
	if err := decoder.Decode(&stored); err != nil {
		return fmt.Errorf("%w; %s", err, rerun)
	}

	switch want := reflect.TypeOf(saved).Elem().Field(0).Type; {
	case stored.Name != nameType(want):
		return fmt.Errorf("it was saved as %s, not as %s; use lab.Load[%[1]s], or %[3]s again",
			stored.Name, nameType(want), rerun)
	case stored.Shape != describeType(want):
		return fmt.Errorf("the definition of %s has changed since it was saved; %s again", stored.Name, rerun)
	}

	if err := decoder.Decode(saved); err != nil {
		return fmt.Errorf("%w; %s again", err, rerun)
	}
	return nil
}

// adviseOnInitializer warns that a failing Load in a package-level variable fails every cell,
// including the one that would save the value.
func adviseOnInitializer() string {
	if !bytes.Contains(debug.Stack(), []byte("\nmain.init")) {
		return ""
	}
	return ". This call is in a declaration, which runs before every cell: " +
		"first forget that with %rm NAME, and call Load below %% instead"
}

// valueStore is the directory of a kernel's saved values, or "" for the memory of this process.
type valueStore string

// valuesInMemory holds the encoded values of a process outside a notebook.
var valuesInMemory struct {
	sync.Mutex
	byName map[string][]byte
}

// openValueStore uses the temporary directory that each kernel, and each run of a notebook's test,
// creates for itself.
func openValueStore() valueStore {
	if dir := os.Getenv(protocol.GONB_TMP_DIR_ENV); dir != "" {
		return valueStore(filepath.Join(dir, ".saved-values"))
	}
	return ""
}

// path keeps names apart that differ only in case, which macOS would take for one file.
func (s valueStore) path(name string) string {
	return filepath.Join(string(s), hex.EncodeToString([]byte(name))+".gob")
}

// write replaces a value atomically, so an interrupted cell leaves the old one.
func (s valueStore) write(name string, data []byte) error {
	valuesInMemory.Lock()
	defer valuesInMemory.Unlock()

	if s == "" {
		if valuesInMemory.byName == nil {
			valuesInMemory.byName = map[string][]byte{}
		}
		valuesInMemory.byName[name] = data
		return nil
	}

	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	temporary := fmt.Sprint(s.path(name), ".", os.Getpid())
	if err := os.WriteFile(temporary, data, 0o600); err != nil {
		return err
	}
	return os.Rename(temporary, s.path(name))
}

func (s valueStore) read(name string) ([]byte, error) {
	if s != "" {
		return os.ReadFile(s.path(name))
	}

	valuesInMemory.Lock()
	defer valuesInMemory.Unlock()
	if data, ok := valuesInMemory.byName[name]; ok {
		return data, nil
	}
	return nil, fs.ErrNotExist
}

// names returns the names of the saved values in order.
func (s valueStore) names() (names []string) {
	if s == "" {
		valuesInMemory.Lock()
		defer valuesInMemory.Unlock()
		return slices.Sorted(maps.Keys(valuesInMemory.byName))
	}

	files, _ := os.ReadDir(string(s)) // the directory is missing until a value is saved
	for _, file := range files {
		if name, err := hex.DecodeString(strings.TrimSuffix(file.Name(), ".gob")); err == nil {
			names = append(names, string(name))
		}
	}
	return names
}
