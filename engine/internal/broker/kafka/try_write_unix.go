//go:build unix

package kafka

import "syscall"

// tryWrite writes a short response to the socket without blocking and reports whether all of it was written. Any
// unwritten bytes stay in s for a later, blocking write.
func (c *conn) tryWrite(s *pendingResponse) bool {
	if c.raw == nil || len(s.frame) != 1 {
		return false
	}
	b := &s.frame[0]
	_ = c.raw.Write(func(fd uintptr) bool { // ignore the error: the blocking write of the remaining bytes will report it
		n, _ := syscall.Write(int(fd), *b)
		*b = (*b)[max(0, n):]
		return true
	})
	return len(*b) == 0
}
