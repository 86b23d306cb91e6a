package legacydata

import (
	"io/fs"
	"os"
	"path/filepath"

	"logbook/engine/internal/storage/disk"
	"logbook/engine/vfs"
)

// restrictPermissions removes the group and world permissions that files had in the old layout. It applies only to the
// real file system.
func (d *Directory) restrictPermissions() {
	_, direct := d.Log.FS.(disk.Anchorer)
	if _, cached := d.Log.FS.(*vfs.Few); !cached && !direct {
		return
	}
	err := filepath.WalkDir(d.Path, func(name string, entry fs.DirEntry, err error) error {
		// Do not change the permissions of the data directory itself, because it may hold unrelated files.
		if err != nil || name == d.Path {
			return err
		}
		info, err := entry.Info()
		if err != nil || info.Mode().Perm()&0o077 == 0 || !info.IsDir() && !info.Mode().IsRegular() {
			return err
		}
		return os.Chmod(name, info.Mode().Perm()&0o700)
	})
	if err != nil && d.Log.Logger != nil {
		d.Log.Logger.Warn("cannot restrict the permissions of migrated files; other local users may be able to read them", "dir", d.Path, "error", err)
	}
}
