package judge

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

var (
	errLost   = errors.New("the record is lost")
	errRandom = errors.New("the segments are out of order")
)

// newDiskWithUnsynced returns a disk with the files log/data and log/hint, of which the named ones
// have not been fsynced.
func newDiskWithUnsynced(t *testing.T, unsynced ...string) *vfs.Mem {
	t.Helper()
	disk := vfs.NewMem()
	require.NoError(t, disk.MkdirAll("log"))
	require.NoError(t, vfs.WriteFileAtomic(disk, "log/data", []byte("old")))
	require.NoError(t, vfs.WriteFileAtomic(disk, "log/hint", []byte("old")))

	for _, name := range unsynced {
		f, err := disk.Open(name)
		require.NoError(t, err)
		_, err = f.WriteAt([]byte("new"), 0)
		require.NoError(t, err)
	}
	return disk
}

func seededFailures(seed uint64, rate float64) func(int) bool {
	rng := rand.New(rand.NewPCG(seed, 0))
	return func(int) bool { return rng.Float64() < rate }
}

func TestChanceIsNoMissingSync(t *testing.T) {
	patterns := []func(retry int) bool{ // whether a retry fails
		func(int) bool { return false },
		func(int) bool { return true },
	}
	for n := 2; n < 60; n++ {
		patterns = append(patterns,
			func(retry int) bool { return retry%n == 0 },
			func(retry int) bool { return retry%n != 0 },
			func(retry int) bool { return retry/n%2 == 0 },
			func(retry int) bool { return retry < n },
			func(retry int) bool { return retry >= n },
			seededFailures(uint64(n), float64(n)/60))
	}

	disk := newDiskWithUnsynced(t, "log/hint")
	for i, fails := range patterns {
		retries := 0
		retry := func(*vfs.Mem) error {
			retries++
			if fails(retries) {
				return errRandom
			}
			return nil
		}
		assert.Empty(t, failedRecovery{disk, errLost, retry}.findMissingSyncs(), "pattern %d", i)
	}
}

func TestSyncedDiskIsNotRetried(t *testing.T) {
	retry := func(*vfs.Mem) error {
		t.Error("the recovery was retried, although the power failure lost nothing")
		return nil
	}
	assert.Empty(t, failedRecovery{newDiskWithUnsynced(t), errRandom, retry}.findMissingSyncs())
}

func TestMissingSyncIsNamedOnlyForItsOwnFailure(t *testing.T) {
	for name, tc := range map[string]struct {
		rate    float64
		failure error
		want    []diskOp
	}{
		"no other fault":           {0, errLost, []diskOp{{"Sync", "log/data"}}},
		"a random fault as well":   {0.3, errLost, []diskOp{{"Sync", "log/data"}}},
		"the random one was first": {0.3, errRandom, nil},
	} {
		fails := seededFailures(1, tc.rate)
		retry := func(disk *vfs.Mem) error {
			if fails(0) {
				return errRandom
			}
			if readFiles(disk)["log/data"] != "new" {
				return errLost
			}
			return nil
		}

		disk := newDiskWithUnsynced(t, "log/data", "log/hint")
		assert.Equal(t, tc.want, failedRecovery{disk, tc.failure, retry}.findMissingSyncs(), name)
	}
}
