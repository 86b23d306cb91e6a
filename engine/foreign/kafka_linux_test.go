package foreign_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// While Kafka is running, an open transaction may still commit. The import stops at that transaction and reports an
// error.
func TestOpenTransactionsOfRunningKafka(t *testing.T) {
	dir := writeOpenTransactions(t)
	lock, err := os.Create(filepath.Join(dir, ".lock"))
	require.NoError(t, err)
	defer lock.Close()
	// Simulate a running Kafka by locking the file with F_OFD_SETLK. The import runs in this same process, so it would
	// not detect a plain F_SETLK lock.
	const setOFDLock = 37
	require.NoError(t, syscall.FcntlFlock(lock.Fd(), setOFDLock, &syscall.Flock_t{Type: syscall.F_WRLCK}))
	values, copyErr, verifyErr := importOrders(t, dir)
	assert.ErrorContains(t, copyErr, "open transaction at offset 1")
	assert.ErrorContains(t, verifyErr, "open transaction at offset 1")
	assert.Equal(t, []string{"a"}, values)
}
