package disk

// FreeSpace returns the bytes that are available on the disk that holds f, or -1 if that is
// unknown; see vfs.File.
func FreeSpace(f File) int64 {
	if s, ok := f.(interface{ FreeSpace() int64 }); ok {
		return s.FreeSpace()
	}
	return -1
}
