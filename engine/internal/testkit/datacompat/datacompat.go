package datacompat

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// File is a file or directory in an archive of test data that an earlier version wrote.
type File struct {
	Name    string // path relative to the archive's root, with the operating system's separators
	Mode    fs.FileMode
	Written time.Time
	Size    int64
	Data    []byte // the file's content, without trailing zero bytes
}

// ReadArchive reads an archive of golden test data from testdata/stored and returns its files. The archive holds data
// directories written by an earlier release, each with a text file that lists its expected contents.
func ReadArchive(archive string) ([]File, error) {
	f, err := os.Open(archive)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("decompressing test archive %s: %w", archive, err)
	}
	var all []File
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading test archive %s: %w", archive, err)
		}
		data, err := readTrimmed(r)
		if err != nil {
			return nil, fmt.Errorf("reading a file in test archive %s: %w", archive, err)
		}
		all = append(all, File{
			Name: filepath.Clean(filepath.FromSlash(h.Name)), Mode: h.FileInfo().Mode(), Written: h.ModTime, Size: h.Size,
			Data: data,
		})
	}
}

// Extract writes the files of an archive below dir.
func Extract(dir string, files []File) error {
	for _, f := range files {
		name := filepath.Join(dir, f.Name)
		var err error
		if f.Mode.IsDir() {
			err = os.MkdirAll(name, f.Mode.Perm())
		} else {
			err = errors.Join(os.WriteFile(name, f.Data, f.Mode.Perm()), os.Truncate(name, f.Size))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

var zeros [64 << 10]byte

// readTrimmed returns a file's content without trailing zero bytes. It never holds those in memory, since a killed
// broker leaves hundreds of megabytes of preallocated space.
func readTrimmed(r io.Reader) (data []byte, err error) {
	chunk := make([]byte, len(zeros))
	for skipped := 0; err == nil; {
		var n int
		n, err = r.Read(chunk)
		if bytes.Equal(chunk[:n], zeros[:n]) {
			skipped += n
			continue
		}
		data = append(append(data, make([]byte, skipped)...), chunk[:n]...)
		skipped = 0
	}
	if err != io.EOF {
		return nil, err
	}
	return bytes.TrimRight(data, "\x00"), nil
}
