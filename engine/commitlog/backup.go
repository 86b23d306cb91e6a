package commitlog

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A follower truncates records that its leader does not have. After a split brain, some of them may have been
// acknowledged, so the follower first saves them to a backup file. The file holds the raw record batches for an
// operator to inspect. The broker never restores them by itself. Crash recovery saves a torn tail in the same way.

const (
	backupPrefix = "cut-"
	backupSuffix = ".frames"
	// tornSuffix marks a tail without an intact batch. Any crash can leave one, and must not push out
	// a backup that holds records.
	tornSuffix = ".torn"
	// maxBackups is the number of most recent backup files of each suffix that a log keeps.
	maxBackups = 8
	// maxBackupBytes limits a backup file. Frames beyond the limit are not saved.
	maxBackupBytes = 256 << 20
)

// BackUpFrom copies records that are about to be truncated to a durable backup file, from the given offset to the log
// end. Call it before Truncate or Reset. It returns the file's path, or "" if there is nothing to save.
//
// Errors: any error from Reader.Next, and I/O errors.
func (l *Log) BackUpFrom(from int64) (string, error) {
	from = max(from, l.FirstOffset())
	if from >= l.EndOffset() {
		return "", nil
	}
	var frames []byte
	for next := from; next < l.EndOffset() && len(frames) < maxBackupBytes; {
		c, err := l.ReadChunk(next, l.EndOffset(), 1<<20)
		if err != nil {
			return "", err
		}
		if c.Next == next {
			break
		}
		frames, next = append(frames, c.Frames...), c.Next
	}
	return l.writeBackup(from, frames, backupSuffix)
}

// writeBackup durably saves frames that start at the given offset, and returns the file's path.
func (l *Log) writeBackup(from int64, frames []byte, suffix string) (string, error) {
	old, err := listBackups(l.fs, l.dir, suffix)
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("%s%020d-%020d%s", backupPrefix, l.opt.Now().UnixNano(), from, suffix)
	if err := vfs.WriteNew(l.fs, l.path(name), frames); err != nil {
		return "", errors.Join(err, l.fs.Remove(l.path(name)))
	}
	for len(old) >= maxBackups {
		if err := l.fs.Remove(l.path(old[0])); err != nil {
			return "", err
		}
		old = old[1:]
	}
	return l.path(name), l.fs.SyncDir(l.dir)
}

// listBackups returns the names of the truncation backups in dir, oldest first.
func listBackups(fsys vfs.FS, dir, suffix string) ([]string, error) {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, backupPrefix) || !strings.HasSuffix(name, suffix)
	}), nil
}

// Backup is a backup file of records that were set aside before the log was truncated. See Log.BackUpFrom.
type Backup struct {
	File    string
	Frames  []record.Frame
	Damage  error // the first parse error, if any; intact record batches after it are in Frames too
	Records int
}

// Asides reads the backup files that Log.BackUpFrom and crash recovery wrote in dir, oldest first.
func Asides(fsys vfs.FS, dir string, format record.Format) ([]Backup, error) {
	fsys = orOS(fsys)
	names, err := listBackups(fsys, dir, backupSuffix)
	if err != nil {
		return nil, err
	}
	var out []Backup
	for _, name := range names {
		a := Backup{File: filepath.Join(dir, name)}
		data, err := vfs.ReadFile(fsys, a.File, 2*maxBackupBytes)
		if err != nil {
			return nil, err
		}
		a.Frames, a.Damage = record.ParseAll(format, data)
		if a.Damage != nil && (format == nil || format == record.V2) {
			tail := invalidTail{data: data, size: len(data)}
			tail.findIntactBatches()
			a.Frames = nil
			for _, s := range tail.intact {
				f, _ := record.V2.Parse(data[s.from:s.to]) // the search has parsed it before
				a.Frames = append(a.Frames, f)
			}
		}
		for _, f := range a.Frames {
			a.Records += f.Count
		}
		out = append(out, a)
	}
	return out, nil
}
