package takeover_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
)

// saveCopy copies a directory, and returns a function that puts the copy in its place.
func saveCopy(t *testing.T, dir string) (restore func()) {
	saved := t.TempDir()
	require.NoError(t, os.CopyFS(saved, os.DirFS(dir)))
	return func() {
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.CopyFS(dir, os.DirFS(saved)))
	}
}

// Whichever of the two directories is behind, groups resume where they last were.
func TestNewestPositionsWin(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		restore string // the suffix of the directory that goes back to the first run's state
		remove  string
	}{
		"no state":                   {restore: ".logbook", remove: ".logbook"},
		"older state":                {restore: ".logbook"},
		"older state of release 1.5": {restore: ".logbook", remove: ".logbook/kafka-written-until"},
		"crash before a write-back":  {},
		"crash of release 1.5":       {remove: ".logbook/kafka-written-until"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "older state" {
				testmode.SkipUnlessExhaustive(t, "starts a broker four times")
			}
			t.Parallel()
			dir := unpackGolden(t)
			withLogbook(t, dir, func(k *kadm.Client) {
				for _, group := range []string{"advanced", "rewound", "deleted", "unchanged"} {
					commit(t, k, group, "files-none", 0, 20)
				}
				setShareStart(t, k, "workers", "files-none", 5)
				setShareStart(t, k, "retired", "files-none", 5)
			})
			restore := saveCopy(t, dir+c.restore)

			withLogbook(t, dir, func(k *kadm.Client) {
				commit(t, k, "advanced", "files-none", 0, 30)
				commit(t, k, "rewound", "files-none", 0, 10)
				commit(t, k, "new", "files-none", 0, 7)
				setShareStart(t, k, "workers", "files-none", 9)
				deleted, err := k.DeleteGroups(t.Context(), "deleted", "retired")
				require.NoError(t, err)
				require.NoError(t, deleted.Error())
			})
			restore()
			if c.remove != "" {
				require.NoError(t, os.RemoveAll(dir+c.remove))
			}

			for range 2 { // the second start shows what the first wrote back
				withLogbook(t, dir, func(k *kadm.Client) {
					want := map[string]int64{"advanced": 30, "rewound": 10, "new": 7, "deleted": -1, "unchanged": 20}
					for group, offset := range want {
						assert.Equal(t, offset, committed(t, k, group, "files-none", 0), group)
					}
					assert.EqualValues(t, 9, shareStart(t, k, "workers", "files-none"))
					assert.EqualValues(t, -1, shareStart(t, k, "retired", "files-none"))
				})
				require.NoError(t, os.RemoveAll(dir+".logbook"))
			}
		})
	}
}

func TestOffsetThatKafkaDeletedStaysDeleted(t *testing.T) {
	t.Parallel()
	dir := unpackGolden(t)
	withLogbook(t, dir, func(k *kadm.Client) { commit(t, k, "0", "files-none", 0, 20) })

	// Java's hash code of "0" is 48.
	log := filepath.Join(dir, "__consumer_offsets-"+offsetsPartition(t, dir, 48))
	frames := readFrames(t, log)
	appendBatch(t, log, 0, record.Record{
		Key:       []byte("\x00\x01\x00\x010\x00\x0afiles-none\x00\x00\x00\x00"),
		Timestamp: frames[len(frames)-1].MaxTimestamp.Add(time.Millisecond),
	})

	withLogbook(t, dir, func(k *kadm.Client) {
		assert.EqualValues(t, -1, committed(t, k, "0", "files-none", 0))
	})
}

func offsetsPartition(t *testing.T, dir string, hash int) string {
	all, err := fs.Glob(os.DirFS(dir), "__consumer_offsets-*")
	require.NoError(t, err)
	return strconv.Itoa(hash % len(all))
}
