// Package ipynb reads and writes Jupyter notebooks in nbformat 4, and detects edits to generated
// ones. It keeps the fields that it does not know, so a notebook that Jupyter saved is written back
// byte for byte.
package ipynb

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"
)

// A Notebook is the content of a notebook's file.
type Notebook struct {
	Cells        []Cell
	Metadata     map[string]any
	Major, Minor int // the version of nbformat

	unknown fields
}

// MaxSize is the size of the largest file that Read accepts.
const MaxSize = 100 << 20

// ReadFile returns the bytes of a notebook. It refuses a device, a pipe, and a file over MaxSize.
func ReadFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", name)
	case info.Size() > MaxSize:
		return nil, fmt.Errorf("%s has %.1f MiB, and a notebook may have %d MiB; "+
			"clear its largest outputs, or write them to files", name, float64(info.Size())/(1<<20), MaxSize>>20)
	}

	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data := make([]byte, info.Size())
	_, err = io.ReadFull(f, data)
	return data, err
}

// Read reads a notebook's file. Unlike Parse, it accepts only what Jupyter would open as it is.
func Read(name string) (*Notebook, error) {
	data, err := ReadFile(name)
	if err != nil {
		return nil, err
	}

	// Valid JSON has no line that starts like this.
	if before, _, ok := bytes.Cut(data, []byte("\n<<<<<<<")); ok {
		return nil, fmt.Errorf("%s has a merge conflict at line %d; resolve it in a text editor",
			name, 2+bytes.Count(before, []byte("\n")))
	}

	n, err := Parse(data)
	switch {
	case !utf8.Valid(data):
		err = errors.New("it is not in UTF-8")
	case err == nil:
		err = n.check()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s as a notebook: %w; open it in Jupyter and save it", name, err)
	}
	return n, nil
}

func (n *Notebook) check() error {
	if n.Major != 4 {
		return fmt.Errorf("its nbformat is %d, not 4", n.Major)
	}
	for i, c := range n.Cells {
		list, isList := c.Metadata["tags"].([]any)
		if len(list) != len(c.Tags()) || (!isList && c.Metadata["tags"] != nil) {
			return fmt.Errorf("the tags of cell %d are not a list of strings", i+1)
		}
	}
	return nil
}

// Parse decodes a notebook, which may start with a byte order mark.
func Parse(data []byte) (*Notebook, error) {
	n := &Notebook{}
	if err := json.Unmarshal(bytes.TrimPrefix(data, []byte("\uFEFF")), &n.unknown); err != nil {
		return nil, err
	}

	err := errors.Join(
		n.unknown.take("cells", &n.Cells), n.unknown.take("metadata", &n.Metadata),
		n.unknown.take("nbformat", &n.Major), n.unknown.take("nbformat_minor", &n.Minor))
	return n, err
}

// Encode formats the notebook as Jupyter does.
func (n *Notebook) Encode() ([]byte, error) {
	return encode(n.unknown.with(map[string]any{
		"cells":          append([]Cell{}, n.Cells...),
		"metadata":       orEmpty(n.Metadata),
		"nbformat":       n.Major,
		"nbformat_minor": n.Minor,
	}), " ")
}
