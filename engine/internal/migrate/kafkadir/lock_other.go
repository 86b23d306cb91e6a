//go:build !unix

package kafkadir

import (
	"errors"
	"io"
)

func lockAsKafka(string) (io.Closer, error) {
	return nil, errors.New("locking a Kafka directory is supported only on Unix")
}

// InUse conservatively reports true, because the lock cannot be checked on this platform.
func InUse(string) bool { return true }
