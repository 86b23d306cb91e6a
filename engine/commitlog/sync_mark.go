package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"logbook/engine/vfs"
)

// syncMark is a position before which everything in the log is durable, like Kafka's recovery point. Later bytes may be
// durable too, because the mark can lag behind the fsyncs; see markInterval.
type syncMark struct {
	seq      uint64 // write counter, which identifies the newer of the two stored copies
	segment  int64  // base offset of the segment
	position int64  // byte position in the segment
	next     int64  // offset of the first record after the fsynced bytes
	clean    bool   // the log was shut down cleanly, so the segment ends at the mark
	// unsyncedTail is true if records may have been acknowledged before an fsync (SyncInterval or SyncOS). Recovery must
	// then keep complete records beyond the sync mark. It is set only for the legacy record formats V0 and
	// V1, which have no checksums.
	unsyncedTail bool
}

// Layout of the sync mark's file. It holds two copies (slots) of a syncMark, in
// separate disk blocks. Writes alternate between them, so a torn write leaves one intact. Each slot holds:
//
//	magic     uint32  "LBMK"
//	flags     uint32  bit 0: clean shutdown, bit 1: records may be acknowledged before fsync
//	seq       uint64  write counter
//	segment   uint64  base offset of the segment
//	position  uint64  fsynced bytes of that segment
//	next      uint64  offset of the first record after those bytes
//	crc       uint32
const (
	markMagic    = 0x4c424d4b
	markSlotSize = 44
	markSlotGap  = 4096
	markFileSize = 2 * markSlotGap
)

func (m syncMark) encode(b []byte) []byte {
	be := binary.BigEndian
	b = be.AppendUint32(b[:0], markMagic)
	var flags uint32
	if m.clean {
		flags |= 1
	}
	if m.unsyncedTail {
		flags |= 2
	}
	b = be.AppendUint32(b, flags)
	b = be.AppendUint64(b, m.seq)
	b = be.AppendUint64(b, uint64(m.segment))
	b = be.AppendUint64(b, uint64(m.position))
	b = be.AppendUint64(b, uint64(m.next))
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeMark(b []byte) (syncMark, error) {
	be := binary.BigEndian
	switch {
	case len(b) < markSlotSize:
		return syncMark{}, fmt.Errorf("the sync mark is too short: %d bytes, want %d", len(b), markSlotSize)
	case be.Uint32(b[40:]) != crc32.Checksum(b[:40], castagnoli):
		return syncMark{}, fmt.Errorf("the checksum of the stored fsync position does not match")
	case be.Uint32(b) != markMagic || be.Uint32(b[4:]) > 3:
		return syncMark{}, fmt.Errorf("the stored fsync position has an invalid magic number or flags")
	}
	m := syncMark{
		clean: be.Uint32(b[4:])&1 != 0, unsyncedTail: be.Uint32(b[4:])&2 != 0, seq: be.Uint64(b[8:]),
		segment: int64(be.Uint64(b[16:])), position: int64(be.Uint64(b[24:])), next: int64(be.Uint64(b[32:])),
	}
	if m.segment < 0 || m.position < 0 || m.next < m.segment {
		return syncMark{}, fmt.Errorf("the stored fsync position has a negative value, "+
			"or an offset below its segment's base offset: %+v", m)
	}
	return m, nil
}

var errNoMark = errors.New("both copies of the log's sync mark are corrupt")

// readMark loads the log's sync mark. The file holds two copies, and the newest valid one is returned. If
// the other copy is invalid, slotErr says why; the cause may be a harmless torn write or real corruption.
func readMark(fsys vfs.FS, name string) (m syncMark, slotErr, err error) {
	b, err := vfs.ReadFile(fsys, name, markFileSize)
	if err != nil {
		return syncMark{}, nil, err
	}
	slot := func(i int) (syncMark, error) {
		if len(b) < i*markSlotGap {
			return syncMark{}, fmt.Errorf("the sync mark's file is truncated: it has %d bytes, expected %d",
				len(b), markFileSize)
		}
		block := b[i*markSlotGap : min((i+1)*markSlotGap, len(b))]
		m, err := decodeMark(block)
		if err == nil && (len(block) < markSlotGap || trimZeros(block[markSlotSize:]) > 0) {
			slotErr = fmt.Errorf("the padding after copy %d of the sync mark is corrupt: expected %d zero bytes",
				i, markSlotGap-markSlotSize)
		}
		if err != nil {
			err = fmt.Errorf("reading copy %d of the sync mark: %w", i, err)
		}
		return m, err
	}
	m0, err0 := slot(0)
	m1, err1 := slot(1)
	switch {
	case err0 != nil && err1 != nil:
		return syncMark{}, nil, fmt.Errorf("%w: %w; %w", errNoMark, err0, err1)
	case err0 != nil:
		return m1, err0, nil
	case err1 != nil:
		return m0, err1, nil
	case m1.seq > m0.seq:
		return m1, slotErr, nil
	}
	return m0, slotErr, nil
}

// markFile is the open file that stores the log's sync mark.
type markFile struct {
	file vfs.File
	last syncMark
	buf  [markSlotSize]byte
}

func createMarkFile(fsys vfs.FS, name string, m syncMark) (*markFile, error) {
	f, err := fsys.Create(name)
	if err != nil {
		return nil, err
	}
	w := &markFile{file: f}
	if err := f.Truncate(markFileSize); err != nil {
		f.Close()
		return nil, err
	}
	if err := w.write(m, true); err != nil {
		f.Close()
		return nil, err
	}
	return w, nil
}

// write saves m. The file holds two copies of the position, and normally write replaces only the older one, without an
// fsync. If durable is set, it replaces and fsyncs both, so that recovery cannot fall back to an older value.
func (w *markFile) write(m syncMark, durable bool) error {
	m.seq = w.last.seq + 1
	slot := m.encode(w.buf[:])
	if _, err := w.file.WriteAt(slot, int64(m.seq%2)*markSlotGap); err != nil {
		return err
	}
	w.last = m
	if !durable {
		return nil
	}
	// Fsync between the two writes, so that a crash cannot tear both copies.
	if err := w.file.Sync(); err != nil {
		return err
	}
	if _, err := w.file.WriteAt(slot, int64((m.seq+1)%2)*markSlotGap); err != nil {
		return err
	}
	return w.file.Sync()
}
