package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

func TestRepairRefusesOtherSystemsDirectories(t *testing.T) {
	t.Parallel()
	batch, err := record.V2.AppendFrames(nil, []record.Record{{Timestamp: timeOf(1)}}, record.Encoding{})
	require.NoError(t, err)
	const segment = "00000000000000000000.log"
	for want, files := range map[string][]string{
		"belongs to Apache Kafka":  {"meta.properties", "flights-0/" + segment},
		"cannot repair 1 of 1 log": {"copy/" + segment, "copy/partition.metadata", "copy/00000000000000000000.index"},
		"cannot repair 2 of 2 log": {"flights-0/" + segment, "clicks/0/" + segment},
	} {
		dir := t.TempDir()
		for _, name := range files {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), batch, 0o600))
		}
		for _, args := range [][]string{{"repair", dir}, {"repair", dir, "--apply", "--format", "2"}} {
			_, stderr, code := run(t, "", args...)
			assert.Equal(t, 1, code)
			assert.Contains(t, stderr, want)
			assert.NotContains(t, stderr, "--apply")
		}
		var after []string
		require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				after = append(after, name)
			}
			return err
		}))
		assert.ElementsMatch(t, files, after)
	}
}

// The check must not advise --apply for a repair that --apply refuses.
func TestRepairRefusesToDropMetadata(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"flights", "later"} {
		mustRunCommand(t, "", "topic create "+name+" -b "+dir)
	}

	segment := filepath.Join(dir, "__cluster_metadata", "00000000000000000000.log")
	data, err := os.ReadFile(segment)
	require.NoError(t, err)
	data = bytes.Replace(data, []byte("flights"), []byte("FLIGHTS"), 1)
	require.NoError(t, os.WriteFile(segment, data, 0o600))

	for _, args := range [][]string{{"repair", dir}, {"repair", dir, "--apply"}} {
		_, stderr, code := run(t, "", args...)
		assert.Equal(t, exitFailed, code)
		assert.Contains(t, stderr, "move the whole data directory aside")
		assert.NotContains(t, stderr, "--apply")
	}

	after, err := os.ReadFile(segment)
	require.NoError(t, err)
	assert.Equal(t, data, after)
}
