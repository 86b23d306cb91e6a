package session

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	cacheLimit = 500_000_000 // bytes
	// cacheFormat changes when the entries of earlier releases must not be used.
	cacheFormat = "2"
	// entryOverhead is added to the size of an entry. It covers its directory, and bounds the number
	// of entries that have no executable.
	entryOverhead = 1 << 20
)

// An entry is a directory of the cache, with the source of one program and its last executable.
//
// The go command hashes the path of a source file, so a program can be up to date only if every
// kernel compiles it in the same place. The cache never decides that it is: it puts the executable
// where the go command would write a new one, and that command keeps it or links again.
type entry struct {
	source, executable string
	limit              int64  // of the whole cache
	restored           []byte // what restore has written
}

// openEntry returns the entry for a source file, which it creates if necessary.
func openEntry(cache string, limit int64, name, text string) (*entry, error) {
	dir := filepath.Join(cache, fmt.Sprintf("%.12x", sha256.Sum256([]byte(cacheFormat+name+"\n"+text))))
	e := &entry{source: filepath.Join(dir, name), executable: filepath.Join(dir, "program"), limit: limit}

	if old, err := os.ReadFile(e.source); err == nil && string(old) == text {
		return e, os.Chtimes(dir, time.Time{}, time.Now())
	}
	return e, e.write(e.source, []byte(text))
}

// restore copies the executable to output, unless it is missing or damaged. The go command reads
// only the build ID of an executable, and would keep one that a power failure has cut short.
func (e *entry) restore(output string) error {
	data, _ := os.ReadFile(e.executable)
	n := len(data) - crc32.Size
	if n < 0 || crc32.ChecksumIEEE(data[:n]) != binary.BigEndian.Uint32(data[n:]) {
		return nil
	}

	if err := os.WriteFile(output, data[:n], 0o700); err != nil {
		os.Remove(output)
		return err
	}
	e.restored = data[:n]
	return nil
}

// store keeps a copy of output, unless it is what restore has written or calls C code.
func (e *entry) store(output string) error {
	data, err := os.ReadFile(output)
	if err != nil || bytes.Equal(data, e.restored) || callsC(data) {
		return err
	}
	return e.write(e.executable, binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)))
}

// standardCgo are the packages of the standard library that call C.
var standardCgo = []string{"net", "os/user", "plugin", "runtime/cgo"}

// callsC reports whether any other package of an executable calls C. The go command does not notice
// when a C library changes, and would keep that executable. Asking it for the packages would slow
// every cell, so this looks for cgo's wrappers in the table of function names, which each end in a
// zero byte.
func callsC(executable []byte) bool {
	for _, wrapper := range []string{"._Cfunc_", "._C2func_"} {
		for rest := executable; ; {
			before, after, found := bytes.Cut(rest, []byte(wrapper))
			if !found {
				break
			}
			if !slices.Contains(standardCgo, string(before[bytes.LastIndexByte(before, 0)+1:])) {
				return true
			}
			rest = after
		}
	}
	return false
}

// write makes room for a file of the entry, and writes it atomically, since another kernel may be
// reading it.
func (e *entry) write(name string, data []byte) error {
	dir := filepath.Dir(name)
	room := e.limit - int64(len(data)) - entryOverhead
	if room < e.limit/2 {
		return fmt.Errorf("%d bytes are too many for the cache", len(data))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	trim(filepath.Dir(dir), room)

	temporary, err := os.CreateTemp(dir, "new")
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())

	_, err = temporary.Write(data)
	if err := errors.Join(err, temporary.Close()); err != nil {
		return err
	}
	return os.Rename(temporary.Name(), name)
}

// trim removes the entries that were used longest ago, until the others fit in limit. It ignores
// errors, since another kernel may be doing the same.
func trim(cache string, limit int64) {
	dirs := infos(cache)
	slices.SortFunc(dirs, func(a, b os.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })

	for _, info := range dirs {
		dir := filepath.Join(cache, info.Name())
		limit -= entryOverhead
		for _, f := range infos(dir) {
			limit -= f.Size()
		}
		if limit < 0 {
			os.RemoveAll(dir)
		}
	}
}

// infos describes the files of a directory that can be read.
func infos(dir string) (list []os.FileInfo) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			list = append(list, info)
		}
	}
	return list
}
