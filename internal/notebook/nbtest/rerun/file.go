package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"logbook/internal/notebook/ipynb"
)

// A file is a notebook as it was before the run.
type file struct {
	path    string // without symbolic links, which a rename would replace
	data    []byte
	info    fs.FileInfo
	isSaved bool
}

func openFile(path string) (f *file, err error) {
	f = &file{}
	if f.path, err = filepath.EvalSymlinks(path); err != nil {
		return nil, err
	}
	if f.info, err = os.Stat(f.path); err != nil {
		return nil, err
	}
	f.data, err = ipynb.ReadFile(f.path)
	return f, err
}

// save replaces the outputs of some cells, and keeps everything else.
func (f *file) save(changes []change) error {
	current, err := os.ReadFile(f.path)
	switch {
	case err != nil:
		return err
	case !bytes.Equal(current, f.data):
		return fmt.Errorf("%s was edited while its cells ran; run the command again", f.path)
	case f.info.Mode()&0o200 == 0:
		return fmt.Errorf("%s is read-only, and its %s", f.path, describe(changes))
	}

	data, err := withOutputs(f.data, changes)
	if err != nil {
		return fmt.Errorf("%s: %w", f.path, err)
	}
	if bytes.Contains(f.data, []byte("\r\n")) {
		data = bytes.ReplaceAll(data, []byte("\n"), []byte("\r\n"))
	}
	if err := f.replace(data); err != nil {
		return err
	}
	f.isSaved = true
	return nil
}

// restore undoes save.
func (f *file) restore() error {
	if !f.isSaved {
		return nil
	}
	if err := f.replace(f.data); err != nil {
		return err
	}
	return os.Chtimes(f.path, time.Time{}, f.info.ModTime())
}

// replace writes the file whole or not at all.
func (f *file) replace(data []byte) error {
	temp, err := os.CreateTemp(filepath.Dir(f.path), ".rerun-")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())

	_, err = temp.Write(data)
	if err := errors.Join(err, temp.Chmod(f.info.Mode()), temp.Sync(), temp.Close()); err != nil {
		return err
	}
	return os.Rename(temp.Name(), f.path)
}

func withOutputs(data []byte, changes []change) ([]byte, error) {
	n, err := ipynb.Parse(data)
	if err != nil {
		return nil, err
	}

	var numbered []*ipynb.Cell
	for i, c := range n.Cells {
		if c.HasCode() {
			numbered = append(numbered, &n.Cells[i])
		}
	}
	for _, c := range changes {
		numbered[c.number-1].Outputs = c.outputs
		numbered[c.number-1].ExecutionCount = &c.number
	}
	return n.Encode()
}
