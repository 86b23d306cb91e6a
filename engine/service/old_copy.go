package service

import (
	"fmt"
	"path/filepath"
	"slices"

	"logbook/engine/internal/storage/disk"
	"logbook/engine/node"
)

// takeOldCopyConsent reports whether the operator has accepted that this disk is an old copy. It
// makes every log suspect, since the groups' commits may come from a later copy. It then removes
// the file that says so, or a backup of the directory would carry the consent to a later restore.
func (d *dataDir) takeOldCopyConsent() (bool, error) {
	names, err := d.fs.ReadDir(d.path)
	if err != nil || !slices.Contains(names, disk.OldCopyConsent) {
		return false, err
	}

	if err := node.SuspectAll(d.fs, d.path); err != nil {
		return false, fmt.Errorf("service: cannot mark the logs of the old copy in %s: %w", d.path, err)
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
