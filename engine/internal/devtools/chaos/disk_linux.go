package main

import (
	"fmt"
	"os"
	"syscall"
)

// disk is a broker's tmpfs. Shrinking it to its current usage simulates a full disk.
type disk struct{ dir string }

// normalSize is the mount option for a disk that is not full.
const normalSize = "size=8g"

// mountDisk mounts a tmpfs at dir. It requires root.
func mountDisk(dir string) (*disk, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return &disk{dir: dir}, syscall.Mount("logbook", dir, "tmpfs", 0, normalSize)
}

func (d *disk) resize(size string) error {
	return syscall.Mount("logbook", d.dir, "tmpfs", syscall.MS_REMOUNT, size)
}

func (d *disk) fill() error {
	for range 20 { // Retry, because the remount fails if the broker has written more since the usage was measured.
		var s syscall.Statfs_t
		if err := syscall.Statfs(d.dir, &s); err != nil {
			return err
		}
		used := (s.Blocks - s.Bfree) * uint64(s.Bsize)
		if d.resize(fmt.Sprintf("size=%d", used+64<<10)) == nil {
			return nil
		}
	}
	return fmt.Errorf("cannot shrink the tmpfs at %s: its usage grows too fast", d.dir)
}

func (d *disk) free() error { return d.resize(normalSize) }

func (d *disk) unmount() { _ = syscall.Unmount(d.dir, syscall.MNT_DETACH) }
