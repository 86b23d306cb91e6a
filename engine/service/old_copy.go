package service

import (
	"fmt"
	"path/filepath"
	"slices"

	"logbook/engine/internal/storage/disk"
)

// takeOldCopyConsent reports whether the operator has accepted that this disk is an old copy. It
// removes the file that says so, or a backup of the directory would carry the consent to a later
// restore.
func (d *dataDir) takeOldCopyConsent() (bool, error) {
	if !d.s.cfg.kind.RaftLog {
		return false, nil
	}
	names, err := d.fs.ReadDir(d.path)
	if err != nil || !slices.Contains(names, disk.OldCopyConsent) {
		return false, err
	}

	file := filepath.Join(d.path, disk.OldCopyConsent)
	if err = d.fs.Remove(file); err == nil {
		err = d.fs.SyncDir(d.path)
	}
	if err != nil {
		return false, fmt.Errorf("service: cannot remove %s, which applies to one start: %w", file, err)
	}

	d.s.logger.Warn("starting although this disk may be an old copy", "broker", d.s.cfg.ID, "file", file)
	return true, nil
}
