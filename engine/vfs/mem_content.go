package vfs

import "slices"

// content is the data of a file in Mem. Zeros that a truncation adds at the end take no memory, as on a real disk,
// so a preallocated segment costs only what has been written to it.
type content struct {
	written []byte // the start of the file; the rest is zeros
	size    int64
}

func (c content) clone() content {
	return content{written: slices.Clone(c.written), size: c.size}
}

// readAt fills p from position at, up to the end of the file, and returns the number of bytes.
func (c content) readAt(p []byte, at int64) int {
	if at >= c.size {
		return 0
	}

	p = p[:min(int64(len(p)), c.size-at)]
	n := copy(p, c.written[min(at, int64(len(c.written))):])
	clear(p[n:])
	return len(p)
}

// bytes returns a copy of the bytes from position from up to position to, which must be within the file.
func (c content) bytes(from, to int64) []byte {
	b := make([]byte, to-from)
	c.readAt(b, from)
	return b
}

// dataOp is a write at a file position. If data is nil, it is a truncation to that position.
type dataOp struct {
	at   int64
	data []byte
}

// apply returns c after the operation. Like append, it may reuse the memory of c.
func (op dataOp) apply(c content) content {
	stored := int64(len(c.written))
	if op.data == nil {
		return content{written: c.written[:min(op.at, stored)], size: op.at}
	}

	end := op.at + int64(len(op.data))
	if end > stored {
		c.written = append(c.written, make([]byte, end-stored)...)
	}
	copy(c.written[op.at:], op.data)
	c.size = max(c.size, end)
	return c
}
