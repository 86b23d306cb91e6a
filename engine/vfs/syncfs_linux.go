package vfs

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"syscall"
)

// sysSyncfs is the number of syncfs(2), by architecture; package syscall does not have it.
var sysSyncfs = map[string]uintptr{"amd64": 306, "arm64": 267}[runtime.GOARCH]

// osFlusher calls syncfs(2). Since Linux 5.8, syncfs reports any writeback error on the file system since the
// descriptor was opened or last synced. The descriptor must therefore be opened before the writes that it flushes.
type osFlusher struct {
	dir    *os.File
	device uint64
}

// File system types, from statfs(2).
const (
	ext4Magic  = 0xef53
	xfsMagic   = 0x58465342
	btrfsMagic = 0x9123683e
	tmpfsMagic = 0x01021994
)

// syncfsReliable reports whether syncfs is known to be as durable as an fsync of every file. For example, it returns
// false for FUSE, which does not forward syncfs, and for overlayfs, whose underlying file system is unknown.
func syncfsReliable(fsType uint32, kernelRelease string) bool {
	var major, minor int
	if _, err := fmt.Sscanf(kernelRelease, "%d.%d", &major, &minor); err != nil || major < 5 || major == 5 && minor < 8 {
		return false
	}
	return slices.Contains([]uint32{ext4Magic, xfsMagic, btrfsMagic, tmpfsMagic}, fsType)
}

// kernelRelease returns what uname -r prints, or "".
func kernelRelease() string {
	var name syscall.Utsname
	if syscall.Uname(&name) != nil {
		return ""
	}
	var release []byte
	for _, c := range name.Release {
		if c != 0 {
			release = append(release, byte(c))
		}
	}
	return string(release)
}

// OpenFlusher returns a flusher that calls syncfs(2), where that is reliable.
func (o osFS) OpenFlusher(dir string) (Flusher, error) {
	dir = o.path(dir)
	var stat syscall.Statfs_t
	if sysSyncfs == 0 || syscall.Statfs(dir, &stat) != nil || !syncfsReliable(uint32(stat.Type), kernelRelease()) {
		return nil, errors.ErrUnsupported
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	_, device, err := statLink(f)
	if err != nil {
		f.Close()
		return nil, err
	}
	return &osFlusher{dir: f, device: device}, nil
}

func (o *osFlusher) Flush(files []File) error {
	for {
		_, _, errno := syscall.Syscall(sysSyncfs, o.dir.Fd(), 0, 0)
		if errno == syscall.EINTR {
			continue
		}
		if errno != 0 {
			return &os.PathError{Op: "syncfs", Path: o.dir.Name(), Err: errno}
		}
		break
	}
	for _, file := range files {
		f, ok := file.(osFile)
		if !ok {
			return errors.ErrUnsupported
		}
		if linked, device, err := statLink(f.File); err != nil || device != o.device || !linked {
			return errors.ErrUnsupported // syncfs cannot cover a file that is deleted or on another device, so the caller must use Sync
		}
	}
	return nil
}

func (o *osFlusher) Waits() bool { return true }

func (o *osFlusher) Names() bool { return true }

func (o *osFlusher) Close() error { return o.dir.Close() }
