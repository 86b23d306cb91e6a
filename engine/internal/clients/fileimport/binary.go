package fileimport

import (
	"bufio"
)

var signatures = map[string]string{
	"gzip": "\x1f\x8b", "zstd": "\x28\xb5\x2f\xfd", "xz": "\xfd7zXZ\x00", "zip or Office": "PK\x03\x04", "SQLite": "SQLite format 3\x00",
	"Parquet": "PAR1\x15", "bzip2": "BZh91AY&SY", "PDF": "%PDF-", "binary Avro": "Obj\x01",
}

// BinaryKind names the binary file format that the input starts with, or returns "". It consumes nothing.
func BinaryKind(in *bufio.Reader) string {
	for kind, signature := range signatures {
		if startsWith(in, signature) {
			return kind
		}
	}
	return ""
}

// startsWith reports whether the input begins with the prefix. It peeks one byte at a time, so that it does not block
// on a short line from a terminal.
func startsWith(in *bufio.Reader, prefix string) bool {
	for i := range len(prefix) {
		if head, _ := in.Peek(i + 1); len(head) <= i || head[i] != prefix[i] {
			return false
		}
	}
	return true
}
