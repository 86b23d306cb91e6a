package engine

import (
	"fmt"
	"path/filepath"

	"logbook/engine/commitlog"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// openReadOnly starts a broker whose own writes, such as new leader epochs, stay in memory. The
// caller must refuse those of the program. cause is the error of the ordinary open.
func openReadOnly(config service.Config, cause error) (*service.Service, error) {
	fsys := config.Log.FS
	dir := filepath.Join(config.Data, metadata.LogName)

	// A writable directory in which some file has the wrong owner is not a backup.
	lock, err := fsys.Open(filepath.Join(dir, commitlog.LockName))
	if err == nil {
		lock.Close()
	}
	if !disk.IsReadOnly(err) {
		return nil, cause
	}

	// The lock cannot be taken, so only a clean shutdown shows that no process is writing. A broker
	// closes its metadata log last.
	log, err := commitlog.OpenReadOnly(fsys, dir, 0)
	if err != nil {
		return nil, cause
	}
	defer log.Close()
	if !log.Recovery().Clean {
		return nil, fmt.Errorf("%s is in use or was not closed cleanly: %w", config.Data, cause)
	}

	config.Log.FS = vfs.NewOverlay(fsys)
	return service.Open(config)
}

func readOnlyError(dir string) error {
	return fault.BadRequest("engine: %s is read-only; to change it, copy it to a writable directory", dir)
}
