//go:build !unix

package vfs

import "os"

// isUnlinked returns false, because an open file cannot be removed on this platform.
func isUnlinked(*os.File) bool { return false }
