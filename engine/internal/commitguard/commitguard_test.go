package commitguard

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

// startTest does what a notebook's test does. It returns the scratch directory, and a log that is
// older than the test.
func startTest(t *testing.T) (scratch, outside string) {
	scratch, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	t.Setenv(scratchEnv, scratch)
	require.NoError(t, os.Mkdir(filepath.Join(scratch, brokersDir), 0o755))
	writeAged(t, filepath.Join(scratch, startedFile), time.Minute)

	outside = t.TempDir()
	writeAged(t, filepath.Join(outside, "orders-0", "log.meta"), time.Hour)
	return scratch, outside
}

func writeAged(t *testing.T, name string, age time.Duration) {
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(t, os.WriteFile(name, nil, 0o600))
	require.NoError(t, os.Chtimes(name, time.Time{}, time.Now().Add(-age)))
}

func TestForDirectory(t *testing.T) {
	scratch, outside := startTest(t)
	writeAged(t, filepath.Join(scratch, "files", "copied", "log.meta"), time.Hour)
	t.Chdir(filepath.Join(scratch, "files"))
	require.NoError(t, os.Symlink(outside, "linked"))

	for dir, allowed := range map[string]bool{
		"copied":                 true,
		"new/log":                true,
		scratch + "/lab/a":       true,
		t.TempDir():              true,
		t.TempDir() + "/offsets": true,
		outside:                  false,
		outside + "/offsets":     false,
		"linked":                 false,
		"linked/offsets":         false,
	} {
		assert.Equal(t, allowed, ForDirectory(nil, dir).Check() == nil, dir)
		assert.Equal(t, allowed, ForDirectory(vfs.OS, dir).Check() == nil, dir)
		assert.NoError(t, ForDirectory(vfs.NewMem(), dir).Check(), dir)
	}

	type wrapper struct{ vfs.FS }
	assert.Error(t, ForDirectory(wrapper{vfs.OS}, outside).Check())
	assert.NoError(t, ForDirectory(wrapper{vfs.NewMem()}, outside+"/missing").Check())

	namesake := vfs.NewMem()
	require.NoError(t, namesake.MkdirAll(outside))
	assert.NoError(t, ForDirectory(wrapper{namesake}, outside).Check())
}

func TestForBrokers(t *testing.T) {
	_, outside := startTest(t)
	Claim(nil, t.TempDir(), "[::]:9400", "Broker.test:9401")
	Claim(nil, t.TempDir(), "127.0.0.1:9500")
	Claim(nil, outside, "127.0.0.1:9500")

	for address, allowed := range map[string]bool{
		"localhost:9400":   true,
		"127.0.0.1:9400":   true,
		"broker.test:9401": true,
		"broker.test:9400": false,
		"localhost:9401":   false,
		"localhost:9500":   false,
		"localhost:40000":  false,
	} {
		assert.Equal(t, allowed, ForBrokers([]string{address}).Check() == nil, address)
	}

	t.Setenv(ephemeralEnv, "1")
	assert.NoError(t, ForBrokers([]string{"localhost:40000"}).Check())
	assert.Error(t, ForBrokers([]string{"broker.test:40000"}).Check())
	assert.Error(t, ForBrokers([]string{"localhost:9092"}).Check())
}

func TestRefusalReachesTheTest(t *testing.T) {
	scratch, outside := startTest(t)
	guard := ForDirectory(nil, outside)
	assert.NoFileExists(t, filepath.Join(scratch, refusalsFile))

	require.ErrorContains(t, guard.Check(), outside)
	assert.FileExists(t, filepath.Join(scratch, refusalsFile))
}

func TestEverythingIsAllowedOutsideATest(t *testing.T) {
	_, outside := startTest(t)
	t.Setenv(scratchEnv, "")
	assert.NoError(t, ForDirectory(nil, outside).Check())
	assert.NoError(t, ForBrokers([]string{"broker.test:9400"}).Check())
}
