package disk_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

var journalFiles = []string{"data/appends-0.journal", "data/appends-1.journal"}

func removeAll(t *testing.T, disk *vfs.Mem, names ...string) {
	for _, name := range names {
		require.NoError(t, disk.Remove(name))
	}
}

// Replay fails if a journal file was deleted after a crash, until the operator accepts the loss.
func TestDeletedJournal(t *testing.T) {
	for _, rounds := range []int{1, 12} { // before and after the first switch of files
		for _, gone := range [][]string{journalFiles, journalFiles[:1], journalFiles[1:]} {
			disk, _ := crashedJournal(t, rounds)
			removeAll(t, disk, gone...)
			ops := disk.Ops()
			err := vfs.ReplayJournal(disk, "data")
			require.ErrorContains(t, err, gone[0]+" is missing")
			require.ErrorContains(t, err, "move data/journal-state")
			assert.Equal(t, ops, disk.Ops(), "nothing is changed")
			removeAll(t, disk, "data/journal-state")
			assert.NoError(t, vfs.ReplayJournal(disk, "data"))
		}
	}
}

// Moving a damaged journal away, as its error advises, is enough to accept the loss.
func TestDamagedJournalMovedAway(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"truncated":       func(b []byte) []byte { return b[:100] },
		"corrupt data":    func(b []byte) []byte { return bytes.Replace(b, []byte("round 0"), []byte("ROUND 0"), 1) },
		"corrupt entries": func(b []byte) []byte { clear(b[90:200]); return b },
	} {
		disk, _ := crashedJournal(t, 3)
		disk.Edit(journalFiles[0], damage)
		require.ErrorContains(t, vfs.ReplayJournal(disk, "data"), "move both journal files away", name)
		removeAll(t, disk, journalFiles...)
		assert.NoError(t, vfs.ReplayJournal(disk, "data"), name)
	}
}
