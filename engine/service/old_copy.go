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
func (s *Service) takeOldCopyConsent() (bool, error) {
	if !s.cfg.kind.RaftLog {
		return false, nil
	}
	fsys := s.cfg.Log.FS
	names, err := fsys.ReadDir(s.cfg.Data)
	if err != nil || !slices.Contains(names, disk.OldCopyConsent) {
		return false, err
	}

	file := filepath.Join(s.cfg.Data, disk.OldCopyConsent)
	if err = fsys.Remove(file); err == nil {
		err = fsys.SyncDir(s.cfg.Data)
	}
	if err != nil {
		return false, fmt.Errorf("service: cannot remove %s, which applies to one start: %w", file, err)
	}

	s.logger.Warn("starting although this disk may be an old copy", "broker", s.cfg.ID, "file", file)
	return true, nil
}
