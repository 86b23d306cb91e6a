package coordinator

import (
	"encoding/base32"
	"io"
)

// randomID returns twelve random letters and digits.
func randomID(random io.Reader) (string, error) {
	var b [8]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		return "", err
	}
	return base32.StdEncoding.EncodeToString(b[:])[:12], nil
}
