package disk_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/vfs"
)

const journaledFiles = 4

// crashedJournal appends to several files and then simulates a power failure, so that the data survives only in the
// write-ahead journal. It returns the disk and the content that each file should have after replay.
func crashedJournal(t *testing.T, rounds int) (disk *vfs.Mem, content []byte) {
	disk, j, flusher := openJournal(t, journalOptions)
	var files []vfs.File
	for i := range journaledFiles {
		f, err := j.Create(fmt.Sprintf("data/f%d", i))
		require.NoError(t, err)
		files = append(files, f)
	}
	require.NoError(t, j.SyncDir("data"))
	for round := range rounds {
		batch := fmt.Appendf(nil, "what was written in round %d;", round)
		for _, f := range files {
			_, err := f.WriteAt(batch, int64(len(content)))
			require.NoError(t, err)
		}
		content = append(content, batch...)
		require.NoError(t, flusher.Flush(files))
	}
	return disk.LosePower(), content
}

// overwrite durably replaces bytes in a closed file.
func overwrite(t *testing.T, disk *vfs.Mem, name string, at int, bytes ...byte) {
	f, err := disk.Open(name)
	require.NoError(t, err)
	_, err = f.WriteAt(bytes, int64(at))
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.NoError(t, f.Close())
}

// Flips each bit of the write-ahead journal in turn. Replay must correct and report the error, restore all flushed
// data, and rename the journal file to *.damaged.
func TestEveryFlippedBitOfAJournal(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	const name = "data/appends-0.journal"
	for _, rounds := range []int{1, 3} {
		disk, what := crashedJournal(t, rounds)
		journal, err := vfs.ReadFile(disk, name, 1<<20)
		require.NoError(t, err)
		used := bytes.TrimRight(journal, "\x00")
		require.Greater(t, len(used), 100*rounds)
		for at := range used {
			for bit := range 8 {
				overwrite(t, disk, name, at, used[at]^1<<bit)
				var report *vfs.JournalDamageError
				require.NoError(t, vfs.ReplayDamagedJournal(disk, "data", func(d *vfs.JournalDamageError) error { report = d; return nil }), "byte %d, bit %d", at, bit)
				require.NotNil(t, report, "byte %d, bit %d", at, bit)
				require.Empty(t, report.Doubtful)
				require.Equal(t, name, report.File)
				for i := range journaledFiles {
					file := fmt.Sprintf("data/f%d", i)
					got, err := vfs.ReadFile(disk, file, 1<<20)
					require.NoError(t, err)
					if !bytes.Equal(what, got) {
						require.Equal(t, string(what), string(got), "%s, byte %d, bit %d", file, at, bit)
					}
					overwrite(t, disk, file, 0, make([]byte, len(what))...)
				}
				_, err := disk.OpenRead(name)
				require.ErrorIs(t, err, fs.ErrNotExist)
				require.NoError(t, disk.Rename(name+".damaged", name))
				overwrite(t, disk, name, at, used[at])
			}
		}
	}
}

// Multi-bit corruption in the middle of the write-ahead journal makes replay return an error and leave the journal on
// disk. If the corrupt record can still be parsed, the error lists the writes that may be lost, and later records are
// still applied.
func TestCorruptJournalRecord(t *testing.T) {
	const name = "data/appends-0.journal"
	doubted, refused := 0, 0
	disk, what := crashedJournal(t, 3)
	journal, err := vfs.ReadFile(disk, name, 1<<20)
	require.NoError(t, err)
	used := bytes.TrimRight(journal, "\x00")
	// Corrupt the first two of the three records with data, which follow the marker's record. A corrupt last record would
	// look like a torn write.
	for at := 1 + bytes.Index(used[1:], []byte("LBJR")); at < bytes.LastIndex(used, []byte("LBJR"))-5; at++ {
		damaged := slices.Clone(journal)
		for i := range 5 {
			damaged[at+i] ^= 0x5a
		}
		disk := vfs.NewMem()
		require.NoError(t, disk.MkdirAll("data"))
		require.NoError(t, vfs.WriteNew(disk, name, damaged))
		for i := range journaledFiles {
			require.NoError(t, vfs.WriteNew(disk, fmt.Sprintf("data/f%d", i), nil))
		}
		err := vfs.ReplayJournal(disk, "data")
		require.Error(t, err, "from byte %d", at)
		assert.Contains(t, err.Error(), name)
		_, missing := disk.OpenRead(name)
		require.NoError(t, missing, "the journal must be kept")
		var report *vfs.JournalDamageError
		if !errors.As(err, &report) {
			refused++
			continue
		}
		doubted++
		require.Len(t, report.Doubtful, journaledFiles)
		round := len(what) / 3
		for i := range journaledFiles {
			got, err := vfs.ReadFile(disk, fmt.Sprintf("data/f%d", i), 1<<20)
			require.NoError(t, err)
			require.Equal(t, string(what[2*round:]), string(got[2*round:]), "the record after the corruption is replayed")
		}
	}
	assert.Positive(t, doubted)
	assert.Positive(t, refused)
}

// The first write to a journal is not taken for the torn start of a file that was being reused.
func TestCorruptFirstWriteInOlderFile(t *testing.T) {
	for rounds := 1; ; rounds++ {
		disk, _ := crashedJournal(t, rounds)
		second, err := vfs.ReadFile(disk, journalFiles[1], 1<<20)
		require.NoError(t, err)
		if !bytes.Contains(second, []byte("round")) {
			continue
		}

		disk.Edit(journalFiles[0], func(b []byte) []byte {
			return bytes.Replace(b, []byte("round 0"), []byte("ROUND 0"), 1)
		})
		assert.ErrorAs(t, vfs.ReplayJournal(disk, "data"), new(*vfs.JournalDamageError))
		return
	}
}

// A truncated journal is reported and left in place.
func TestTruncatedJournal(t *testing.T) {
	const name = "data/appends-0.journal"
	whole, _ := crashedJournal(t, 3)
	for what, corrupt := range map[string]func([]byte) []byte{
		"empty": func([]byte) []byte { return nil },
		"half":  func(b []byte) []byte { return b[:len(bytes.TrimRight(b, "\x00"))/2] },
	} {
		disk := whole.Kill()
		disk.Edit(name, corrupt)
		// A journal with no records in either of its two files could be new. Put records in the second file, so that the
		// empty first file is clearly truncated.
		if what == "empty" {
			disk.Edit("data/appends-1.journal", func(b []byte) []byte {
				journal, err := vfs.ReadFile(whole, name, 1<<20)
				require.NoError(t, err)
				return journal
			})
		}
		var damage *vfs.JournalDamageError
		require.ErrorAs(t, vfs.ReplayJournal(disk, "data"), &damage, what)
		assert.True(t, damage.Cut, what)
		assert.Equal(t, name, damage.File)
		assert.Contains(t, damage.Error(), "is truncated")
		_, err := disk.OpenRead(name)
		require.NoError(t, err, "the journal must be kept")
	}
}

// Files of equal size do not give each other away, so the records must show the truncation.
func TestBothJournalFilesTruncated(t *testing.T) {
	whole, _ := crashedJournal(t, 2)
	journal, err := vfs.ReadFile(whole, journalFiles[0], 1<<20)
	require.NoError(t, err)

	for size := range len(bytes.TrimRight(journal, "\x00")) {
		disk := whole.Kill()
		for _, name := range journalFiles {
			disk.Edit(name, func(b []byte) []byte { return b[:size] })
		}
		require.ErrorContains(t, vfs.ReplayJournal(disk, "data"), "is truncated", "at %d bytes", size)
	}
}

// The error message counts each affected file once, however many of its writes may be lost.
func TestJournalDamageErrorCountsFiles(t *testing.T) {
	for want, files := range map[string][]string{
		"writes to a may be lost":                   {"a", "a", "a"},
		"writes to a and 1 other file may be lost":  {"a", "b", "a", "b"},
		"writes to a and 2 other files may be lost": {"a", "b", "c", "b"},
	} {
		err := &vfs.JournalDamageError{File: "appends-0.journal"}
		for _, file := range files {
			err.Doubtful = append(err.Doubtful, vfs.DoubtfulBytes{File: file})
		}
		assert.ErrorContains(t, err, want)
	}
}
