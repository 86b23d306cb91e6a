package server_test

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A broker with a read-only disk goes offline only once the others can do without its vote.
func TestBadDiskKeepsANeededVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDiskCluster(t, 3, "quorum")
		require.NoError(t, d.Stop(3))
		time.Sleep(10 * time.Second)

		d.disks[2].fail(syscall.EROFS)
		time.Sleep(30 * time.Second)
		assert.NoError(t, d.Server(2).Service().Offline())
		assert.Contains(t, d.Server(2).Service().ControllerProblem(), "read-only file system")
		d.checkRecords(d.client(1))

		d.start(3)
		time.Sleep(15 * time.Second)
		assert.Error(t, d.Server(2).Service().Offline())
		d.write(t.Context(), d.client(1), "busy")
		d.checkRecords(d.client(1))
	})
}
