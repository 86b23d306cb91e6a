package vfs

import (
	"errors"
	"os"
	"syscall"
)

// syncData calls fdatasync(2). Skipping the modification time saves a file system journal commit if the file did not
// grow. Other platforms use os.File.Sync, which is F_FULLFSYNC on macOS.
func syncData(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var serr error
	err = conn.Control(func(fd uintptr) {
		for {
			if serr = syscall.Fdatasync(int(fd)); serr != syscall.EINTR {
				return
			}
		}
	})
	if err == nil && serr != nil {
		err = &os.PathError{Op: "fdatasync", Path: f.Name(), Err: serr}
	}
	return err
}

// seekData is SEEK_DATA of lseek(2).
const seekData = 3

// nextData skips holes with SEEK_DATA. Moving the file offset is harmless because all I/O uses ReadAt and WriteAt.
func nextData(f osFile, from int64) (int64, error) {
	at, err := f.Seek(from, seekData)
	switch {
	case err == nil:
		return at, nil
	case errors.Is(err, syscall.ENXIO): // the rest of the file is a hole
		return f.Size()
	}
	return from, nil // the file system lacks SEEK_DATA, so assume that there is no hole
}
