//go:build !unix

package kafka

// tryWrite always reports false, because this platform has no non-blocking write.
func (c *conn) tryWrite(*pendingResponse) bool { return false }
