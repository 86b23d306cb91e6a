package coordinator_test

import (
	"bytes"
	"strings"
	"syscall"
	"time"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/vfs"
)

// faultyDisk injects faults into the files of __groups.
type faultyDisk struct {
	*vfs.Mem
	c     *cluster
	delay time.Duration // how long the next read takes
}

func isGroupsLog(name string) bool {
	return strings.Contains(name, coordinator.GroupsTopic) && strings.HasSuffix(name, ".log")
}

func (d *faultyDisk) failNextWrite() {
	failed := false
	d.Inject(func(op vfs.Op) error {
		if failed || op.Kind != vfs.OpWrite || !isGroupsLog(op.Name) {
			return nil
		}
		failed = true
		return syscall.EIO
	})
}

// corrupt flips a bit in the key of the first record of each segment.
func (d *faultyDisk) corrupt() {
	for _, name := range d.Files("data") {
		if isGroupsLog(name) {
			d.Edit(name, func(b []byte) []byte {
				return bytes.Replace(b, []byte("group"), []byte("froup"), 1)
			})
		}
	}
}

func (d *faultyDisk) Open(name string) (vfs.File, error) {
	f, err := d.Mem.Open(name)
	if err != nil || !isGroupsLog(name) {
		return f, err
	}
	return slowFile{f, d}, nil
}

type slowFile struct {
	vfs.File
	disk *faultyDisk
}

func (f slowFile) ReadAt(p []byte, at int64) (int, error) {
	delay := f.disk.delay
	f.disk.delay = 0
	f.disk.c.advance(delay)
	return f.File.ReadAt(p, at)
}
