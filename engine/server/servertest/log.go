package servertest

import (
	"bytes"
	"sync"
)

// Log captures broker logs so that a test can inspect them concurrently. Use it as the writer of a slog.Handler. The
// zero value is ready to use.
type Log struct {
	mu      sync.Mutex
	written bytes.Buffer
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.written.Write(p)
}

// Count returns the number of occurrences of text in the log.
func (l *Log) Count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Count(l.written.Bytes(), []byte(text))
}
