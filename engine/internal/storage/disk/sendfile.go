package disk

import "syscall"

// SectionOpener is a file that supports sendfile.
type SectionOpener interface {
	Section(at, size int64) *Section
}

// OpenSection opens a byte range of f for sendfile. It returns nil if sendfile is not supported or too many ranges are
// open.
func OpenSection(f File, at, size int64) *Section {
	if s, ok := f.(SectionOpener); ok {
		return s.Section(at, size)
	}
	return nil
}

// Send transfers up to maxBytes of the remaining range with sendfile(2) and returns the number of bytes sent. It
// returns 0 and no error if the section is exhausted, the file is truncated or unreadable, or the connection does not
// support sendfile.
func (s *Section) Send(to syscall.RawConn, maxBytes int) (int, error) {
	return s.send(to, maxBytes)
}

// Read reads the section's next unsent bytes into b, for use when sendfile is unavailable. It returns
// io.ErrUnexpectedEOF if the file was truncated.
func (s *Section) Read(b []byte) (int, error) { return s.read(b) }
