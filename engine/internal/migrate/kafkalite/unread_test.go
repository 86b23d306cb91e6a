package kafkalite

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const base = "00000000000000000047"

func writeFile(t *testing.T, dir, name string, data []byte) string {
	path := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

func TestUnreadSegmentsByName(t *testing.T) {
	unread := []string{
		base + ".log.gz", base + ".log.1", base + ".log~", base + ".LOG", base + ".bak", base,
		"old-" + base + ".log", "." + base + ".log", "47.log", "old.tar.gz", "old/" + base + ".log",
	}
	ordinary := []string{
		base + ".index", base + ".timeindex", base + ".index.gz", base + ".log.idx",
		base + ".snapshot", "._" + base + ".log", "partition.metadata", "leader-epoch-checkpoint",
		".DS_Store", "notes.txt",
	}

	for _, partition := range []string{"t/0", "t/partition-0", "t-0"} {
		t.Run(partition, func(t *testing.T) {
			dir := t.TempDir()
			var want []string
			for _, name := range unread {
				want = append(want, writeFile(t, dir, partition+"/"+name, nil))
			}
			for _, name := range ordinary {
				writeFile(t, dir, partition+"/"+name, []byte("text that is longer than a header"))
			}
			assert.ElementsMatch(t, want, UnreadSegments(dir, nil), "without a readable segment")

			writeFile(t, dir, partition+"/"+base+".log", nil)
			assert.ElementsMatch(t, want, UnreadSegments(dir, nil))
			assert.ElementsMatch(t, want, UnreadSegments(dir, []string{"t"}))
			assert.Empty(t, UnreadSegments(dir, []string{"other"}))
		})
	}
}

func TestUnreadSegmentsByLocationAndContent(t *testing.T) {
	dir := t.TempDir()
	head := binary.BigEndian.AppendUint64(nil, 47)
	head = binary.BigEndian.AppendUint64(head, uint64(time.Unix(1_700_000_000, 0).UnixNano()))

	want := []string{
		writeFile(t, dir, "t/0/saved", head),
		writeFile(t, dir, "t/1.old/"+base+".log", nil),
		writeFile(t, dir, "t/"+base+".log", nil),
	}
	writeFile(t, dir, "t/0/zeros", make([]byte, 64))
	writeFile(t, dir, "logs/server.log", []byte("the server has started"))

	assert.ElementsMatch(t, want, UnreadSegments(dir, nil))
}

func TestUnreadSegmentsBehindLinks(t *testing.T) {
	dir := t.TempDir()
	disk := t.TempDir()
	writeFile(t, disk, "0/"+base+".log.gz", nil)
	segment := writeFile(t, disk, "0/"+base+".log", nil)

	require.NoError(t, os.Symlink(disk, filepath.Join(dir, "t")))
	require.NoError(t, os.Symlink(segment, filepath.Join(disk, "0", "current.log")))
	require.NoError(t, os.Symlink(dir, filepath.Join(disk, "0", "cycle")))

	assert.Equal(t, []string{filepath.Join(dir, "t", "0", base+".log.gz")}, UnreadSegments(dir, nil))
}
