package disk

// appendRecord writes the record in j.buf to the journal (a write-ahead log) and fsyncs it. Any failure disables the
// journal. j.writeMu must be held.
//
// If the write would leave less than reserveBytes free, it first switches to the journal's other file. Should the
// switch fail, the reserved space can still hold revoke entries, which tell crash recovery to skip obsolete writes.
func (j *Journal) appendRecord(reserveBytes int64) error {
	err := j.writeErr
	if err == nil && j.parts[0] == nil {
		err = j.createParts()
	}
	if err == nil && j.pos+int64(len(j.buf))+reserveBytes > j.opt.PartBytes {
		if err = j.disabledErr; err == nil {
			err = j.switchPart()
		}
	}
	if err == nil {
		err = j.writeRecord(j.buf)
	}
	if err != nil && j.disabledErr == nil {
		j.disable(err)
	}
	return err
}

func (j *Journal) writeRecord(buf []byte) error {
	endRecord(buf, j.generation)
	_, err := j.parts[j.part].WriteAt(buf, j.pos)
	if err == nil {
		err = j.parts[j.part].Sync()
	}
	if err != nil {
		j.writeErr = err
		return err
	}
	j.pos += int64(len(buf))
	return nil
}

// createParts creates, sizes and fsyncs the two files (parts) that the write-ahead journal alternates between, and
// marks the journal as in use.
func (j *Journal) createParts() error {
	var parts [2]File
	for i := range parts {
		f, err := j.FS.Create(journalName(j.dir, i))
		if err == nil {
			parts[i] = f
			err = f.Truncate(j.opt.PartBytes)
		}
		if err == nil {
			err = f.Sync()
		}
		if err != nil {
			for _, f := range parts {
				if f != nil {
					_ = f.Close()
				}
			}
			return err
		}
	}
	if err := j.FS.SyncDir(j.dir); err != nil {
		return err
	}
	j.parts, j.part, j.pos = parts, 0, 0
	j.generation++
	// Replay takes an older file whose first record is corrupt for one that was being reused, and
	// skips it. An empty first record keeps acknowledged writes out of that position.
	if err := j.writeRecord(beginRecord(nil)); err != nil {
		return err
	}
	return writeMarker(j.FS, j.dir)
}

// switchPart moves writing from the full journal file (part) to the other one, waiting until that one can be reused.
// It then starts a background checkpoint, which fsyncs the data files so that the full journal file is no longer
// needed.
func (j *Journal) switchPart() error {
	if err := j.waitForCheckpoint(); err != nil {
		return err
	}
	full, done := j.part, make(chan error, 1)
	j.part, j.pos = 1-full, 0
	j.generation++
	// The reused file still holds old entries, so first invalidate them all by fsyncing an empty record at its start.
	// A larger first write could be torn, keeping old writes but destroying the revoke entries that canceled them.
	if err := j.writeRecord(beginRecord(nil)); err != nil {
		return err
	}
	j.releasePart(j.part)
	j.checkpointDone = done
	j.opt.Go(func() { done <- j.checkpointPart(full) })
	return nil
}

// waitForCheckpoint waits for the background checkpoint, if any, and returns its error.
func (j *Journal) waitForCheckpoint() error {
	if j.checkpointDone == nil {
		return nil
	}
	err := <-j.checkpointDone
	j.checkpointDone = nil
	return err
}
