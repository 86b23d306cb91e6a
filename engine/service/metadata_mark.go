package service

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"logbook/engine/internal/storage/disk"
	"logbook/engine/metadata"
	"logbook/engine/vfs"
)

// A copy of the metadata log from the broker's last run can have the current leader epochs, and yet
// bring back a shorter retention or a revoked ACL. So after each change of such a setting, the broker
// notes outside the log's directory how far the log has got. The note follows the log's fsync, so no
// crash leaves it ahead of the log.

// metadataMarkFile holds a metadata.Position, as checksummed JSON.
const metadataMarkFile = "metadata-mark"

// metadataMark is the state of the updates to metadataMarkFile.
type metadataMark struct {
	stored atomic.Pointer[metadata.Position] // after the last successful write to the metadata log
	owed   atomic.Bool                       // a setting has changed since the file was written
	mu     sync.Mutex                        // serializes writes to the file
}

// markIfReconfigured has the mark saved if a setting has changed.
func (d *dataDir) markIfReconfigured(old, next *metadata.Image) {
	if old == next {
		return
	}

	isSetting := func(r metadata.Record) bool {
		if r.Topic != nil {
			return !r.Topic.Deleted && old.Topic(r.Topic.Name) != nil
		}
		return r.Broker == nil && r.Partition == nil
	}
	if slices.ContainsFunc(old.Diff(next), isSetting) {
		d.mark.owed.Store(true)
		d.s.runAsync(d.saveMetadataMark)
	}
}

// createMetadataMark writes the mark if there is none. A backup without one, when it is unpacked over
// its directory, would leave a later mark in place.
func (d *dataDir) createMetadataMark(end metadata.Position) {
	names, err := d.fs.ReadDir(d.path)
	if err != nil || slices.Contains(names, metadataMarkFile) {
		return
	}

	d.mark.stored.Store(&end)
	d.mark.owed.Store(true)
	d.saveMetadataMark()
}

// saveMetadataMark writes the mark if it is outdated. A failure does not fail the change, which may
// be the one that frees a full disk.
func (d *dataDir) saveMetadataMark() {
	d.mark.mu.Lock()
	defer d.mark.mu.Unlock()
	if d.mark.stored.Load() == nil || !d.mark.owed.Swap(false) {
		return
	}

	data, err := json.Marshal(d.mark.stored.Load())
	if err == nil {
		err = vfs.WriteSealed(d.fs, filepath.Join(d.path, metadataMarkFile), data)
	}
	if err != nil {
		d.mark.owed.Store(true)
		d.s.events.Warn("cannot note how far the metadata log has got; will retry",
			"broker", d.s.cfg.ID, "error", err)
	}
}

// checkMetadataMark returns an error if the metadata log ends before its mark. It ignores the mark of
// another log, whose offsets mean nothing in this one.
func (d *dataDir) checkMetadataMark(now metadata.Position) error {
	file := filepath.Join(d.path, metadataMarkFile)
	var mark metadata.Position
	data, err := vfs.ReadSealed(d.fs, file, 4096)
	if err == nil {
		err = json.Unmarshal(data, &mark)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			d.s.logger.Warn("cannot check whether the metadata log is an old copy",
				"broker", d.s.cfg.ID, "error", err)
		}
		return nil
	}

	if now.Log != mark.Log || now.End >= mark.End {
		return nil
	}
	return fmt.Errorf("service: the metadata log %s ends at offset %d, but had reached offset %d, so "+
		"it lacks a change of settings, and could delete records that are to be kept; put the current "+
		"metadata log back, or delete %s to accept the older settings; otherwise %s",
		filepath.Join(d.path, metadata.LogName), now.End, mark.End, file, disk.MetadataLossAdvice)
}
