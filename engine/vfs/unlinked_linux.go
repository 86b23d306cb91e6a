package vfs

import (
	"os"
	"runtime"
	"syscall"
	"unsafe"
)

// sysStatx is the number of statx(2), by architecture; package syscall does not have it.
var sysStatx = map[string]uintptr{"amd64": 332, "arm64": 291}[runtime.GOARCH]

const (
	emptyPath  = 0x1000 // AT_EMPTY_PATH: stat the file descriptor instead of a path
	statxLinks = 0x4    // STATX_NLINK
)

// statx mirrors the fields of the kernel's struct statx that are used here.
type statx struct {
	mask                     uint32
	_                        uint32
	_                        uint64
	links                    uint32
	_                        [116]byte
	deviceMajor, deviceMinor uint32
	_                        [112]byte
}

// statLink reports whether f still has a directory entry, and which device it is on. It does not request the file's
// timestamps. On newer kernels, reading them makes the next write update the inode, which slows down the next fsync.
func statLink(f *os.File) (linked bool, device uint64, err error) {
	if sysStatx != 0 {
		var st statx
		var path byte
		_, _, errno := syscall.Syscall6(sysStatx, f.Fd(), uintptr(unsafe.Pointer(&path)), emptyPath, statxLinks, uintptr(unsafe.Pointer(&st)), 0)
		if errno == 0 && st.mask&statxLinks != 0 {
			return st.links > 0, uint64(st.deviceMajor)<<32 | uint64(st.deviceMinor), nil
		}
	}
	// Fall back to fstat on kernels before 4.11 and in sandboxes that lack statx.
	var st syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &st); err != nil {
		return false, 0, &os.PathError{Op: "stat", Path: f.Name(), Err: err}
	}
	return st.Nlink > 0, st.Dev, nil
}

// isUnlinked reports whether f's link count is zero.
func isUnlinked(f *os.File) bool {
	linked, _, err := statLink(f)
	return err == nil && !linked
}
