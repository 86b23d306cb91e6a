package vfs

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
)

// A checksummed ("sealed") file is a small file that is replaced atomically and ends with a line holding the CRC-32C
// of its content. The checksum detects bit flips and truncation.

const checksumLine = "crc32c %08x\n"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrSeal means that a checksummed file is corrupt.
var ErrSeal = errors.New("checksum mismatch")

// WriteSealed atomically replaces a file with data followed by a checksum line; see WriteFileAtomic.
func WriteSealed(fsys FS, name string, data []byte) error {
	sealed := append(bytes.Clone(data), '\n')
	return WriteFileAtomic(fsys, name, fmt.Appendf(sealed, checksumLine, crc32.Checksum(sealed, castagnoli)))
}

// ReadSealed reads a checksummed file of at most limit bytes, verifies it and returns its content.
//
// Errors: fs.ErrNotExist, ErrSeal.
func ReadSealed(fsys FS, name string, limit int64) ([]byte, error) {
	data, err := ReadFile(fsys, name, limit)
	if err != nil {
		return nil, err
	}
	const size = len("crc32c 00000000\n")
	if len(data) < size+1 {
		return nil, fmt.Errorf("file %s is too short to hold its checksum: %w", name, ErrSeal)
	}
	content, seal := data[:len(data)-size], data[len(data)-size:]
	if string(seal) != fmt.Sprintf(checksumLine, crc32.Checksum(content, castagnoli)) {
		return nil, fmt.Errorf("file %s is corrupt: %w", name, ErrSeal)
	}
	return content[:len(content)-1], nil
}
