package coordinator

import (
	"encoding/base32"
	"io"
	"sync/atomic"
)

// randomID returns twelve random letters and digits.
func randomID(random io.Reader) (string, error) {
	var b [8]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		return "", err
	}
	return base32.StdEncoding.EncodeToString(b[:])[:12], nil
}

// onceFlag is a flag whose set method reports true only for the first call.
type onceFlag struct{ done atomic.Bool }

func (o *onceFlag) set() bool { return o.done.CompareAndSwap(false, true) }
