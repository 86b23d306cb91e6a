package vfs

// Loan gives a sequential reader zero-copy access to a file through a private mmap. The zero value is ready to use. A
// Loan is not safe for concurrent use.
type Loan struct{ mapping *privateMapping }

type mappableFile interface {
	lend(l *Loan, from, to int64) []byte
	detach(from, to int64) error
}

// Lend returns the memory-mapped bytes [from, to) of f. It returns nil if f does not support mmap, another Loan is
// using it, or the range is not in the page cache; fall back to ReadAt in that case.
//
// The bytes are valid until the next call to Lend or Return, even if the file is closed or removed. They also survive
// truncation if [Detach] is called first. Modifying them does not change the file, but is visible to later Lend calls.
//
// If another process truncates the file or the disk fails, reading the bytes causes a memory fault; see
// debug.SetPanicOnFault.
func (l *Loan) Lend(f File, from, to int64) []byte {
	x, ok := f.(mappableFile)
	if !ok {
		l.Return()
		return nil
	}
	return x.lend(l, from, to)
}

// Return releases the mapping, if the Loan holds one.
func (l *Loan) Return() {
	if l.mapping != nil {
		l.mapping.release()
		l.mapping = nil
	}
}

// Detach replaces the memory-mapped range [from, to) of f with a private copy, so that bytes returned by [Loan.Lend]
// stay valid. Call it before truncating or overwriting the range. Afterwards Lend returns nil for f.
func Detach(f File, from, to int64) error {
	if x, ok := f.(mappableFile); ok {
		return x.detach(from, to)
	}
	return nil
}
