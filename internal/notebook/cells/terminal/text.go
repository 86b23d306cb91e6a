package terminal

import (
	"bytes"
	"io"
	"unicode/utf8"
)

// copyText copies until r ends or fails. It holds back the number of bytes that unfinished returns,
// until more follow. It goes on after a failed write, or the process would block.
func copyText(w io.Writer, r io.Reader, unfinished func([]byte) int) {
	buf := make([]byte, 32<<10)
	held := 0
	for {
		n, err := r.Read(buf[held:])
		data := buf[:held+n]

		whole := len(data)
		if err == nil {
			whole -= unfinished(data)
		}
		if whole > 0 {
			_, _ = w.Write(data[:whole])
		}
		if err != nil {
			return
		}
		held = copy(buf, data[whole:])
	}
}

// unfinishedCharacter returns the length of the incomplete character at the end of data, or 0. Each
// write becomes a JSON string, in which half a character is lost.
func unfinishedCharacter(data []byte) int {
	for n := min(len(data), utf8.UTFMax-1); n > 0; n-- {
		if !utf8.FullRune(data[len(data)-n:]) {
			return n
		}
	}
	return 0
}

// unfinishedFrame is like unfinishedCharacter, but also holds back what may be the file and line of
// a stack frame. The runtime prints that in pieces, and the kernel adds the cell to it.
func unfinishedFrame(data []byte) int {
	const maxPath = 4096
	line := data[bytes.LastIndexByte(data, '\n')+1:]
	if string(line) == "\t" || (bytes.HasPrefix(line, []byte("\t/")) && len(line) < maxPath) {
		return len(line)
	}
	return unfinishedCharacter(data)
}
