package main

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/record"
)

func TestRepairRefusesOtherSystemsDirectories(t *testing.T) {
	t.Parallel()
	batch, err := record.V2.AppendFrames(nil, []record.Record{{Timestamp: time.UnixMilli(1)}}, record.Encoding{})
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

func TestRepairFollowsTheBrokersLinks(t *testing.T) {
	const partition = "top/data/topics/t/partition-000000"
	source := newCopySource(t)

	for name, c := range map[string]struct{ moved, to, arg string }{
		"data directory":    {"top/data", "disk", "top"},
		"topics":            {"top/data/topics", "disk", "top/data"},
		"topic":             {"top/data/topics/t", "disk", "top/data"},
		"partition":         {partition, "disk", "top/data"},
		"link as argument":  {"top/data/topics/t", "disk", "top/data/topics/t"},
		"after a link":      {"top/data/topics/t", "disk", "../links/work/../real/top/data/topics/t"},
		"up from a link":    {"top/data/topics/t", "disk", "../real/top/data/topics/t"},
		"down and up again": {"top/data/topics/t", "disk", partition + "/../partition-000000"},
		"up from the topic": {"top/data/topics/t", "disk", "top/data/topics/t/.."},
		"target in the way": {"top/data/topics/t", "top/data/disk", "top/data"},
	} {
		t.Run(name, func(t *testing.T) {
			// The working directory is entered through a link.
			dir := filepath.Join(t.TempDir(), "real")
			work := filepath.Join(dir, "../links/work")
			require.NoError(t, os.Mkdir(dir, 0o700))
			require.NoError(t, os.Mkdir(filepath.Dir(work), 0o700))
			require.NoError(t, os.Symlink(dir, work))
			t.Chdir(work)

			require.NoError(t, os.CopyFS("top/data", os.DirFS(source)))
			require.NoError(t, os.Rename(c.moved, c.to))
			require.NoError(t, os.Symlink(filepath.Join(dir, c.to), c.moved))
			corruptFirstBatch(t, partition)

			end := runCommand(t.Context(), nil, io.Discard, "repair "+c.arg)
			assert.Contains(t, end.stderr, "found corruption in 1 of")

			// The path still leads to the broker's lock.
			e, err := engine.Open("top/data", engine.Options{})
			require.NoError(t, err)
			end = runCommand(t.Context(), nil, io.Discard, "repair --apply "+c.arg)
			assert.Equal(t, exitFailed, end.code, end.stdout)
			assert.NotContains(t, end.stdout, "did:")
			_ = e.Close()

			assert.Contains(t, mustRunCommand(t, "", "repair --apply "+c.arg), "did:")
			assert.Contains(t, mustRunCommand(t, "", "repair "+c.arg), "no corruption found")
		})
	}
}

func TestRepairFromInsideALink(t *testing.T) {
	source := newCopySource(t)

	for _, moved := range []string{"topics", "topics/t", "topics/t/partition-000000"} {
		t.Run(moved, func(t *testing.T) {
			data := t.TempDir()
			link := filepath.Join(data, moved)
			target := filepath.Join(t.TempDir(), "disk")
			require.NoError(t, os.CopyFS(data, os.DirFS(source)))
			require.NoError(t, os.Rename(link, target))
			require.NoError(t, os.Symlink(target, link))
			corruptFirstBatch(t, data+"/topics/t/partition-000000")
			t.Chdir(link)

			e, err := engine.Open(data, engine.Options{})
			require.NoError(t, err)
			for _, arg := range []string{".", "..", "../" + filepath.Base(link)} {
				end := runCommand(t.Context(), nil, io.Discard, "repair --apply "+arg)
				assert.Equal(t, exitFailed, end.code, arg)
				assert.NotContains(t, end.stdout, "did:", arg)
			}
			_ = e.Close()

			assert.Contains(t, mustRunCommand(t, "", "repair --apply ."), "did:")
		})
	}
}

func TestRepairOfALinkedBrokerBesideStrayTopics(t *testing.T) {
	data := newCopySource(t)
	corruptFirstBatch(t, data+"/topics/t/partition-000000")

	for _, stray := range []string{"topics", "topics/notes", "topics/t/notes"} {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, fstest.MapFS{stray: {}}))
		require.NoError(t, os.Symlink(data, dir+"/broker"))

		end := runCommand(t.Context(), nil, io.Discard, "repair "+dir)
		assert.Contains(t, end.stderr, "found corruption in 1 of", stray)
	}
}

func corruptFirstBatch(t *testing.T, partition string) {
	t.Helper()
	segment, err := os.OpenFile(partition+"/00000000000000000000.log", os.O_WRONLY, 0)
	require.NoError(t, err)

	_, err = segment.WriteAt([]byte("XXXX"), 40)
	require.NoError(t, err)
	require.NoError(t, segment.Close())
}

func TestRepairOfOtherLinks(t *testing.T) {
	data := newCopySource(t)
	healthy := mustRunCommand(t, "", "repair "+data)
	backup := newCopySource(t)
	require.NoError(t, os.Mkdir(data+"/old", 0o700))

	for name, c := range map[string]struct{ link, target, want string }{
		"cycle":          {"topics/up", data, healthy},
		"second name":    {"topics/same", "t", healthy},
		"not the broker": {"more", backup + "/topics/t", healthy},
		"backup":         {"last", backup, healthy},
		"deeper backup":  {"old/last", backup, healthy},
		"its topics":     {"old/topics", backup + "/topics", healthy},
		"below a topic":  {"topics/t/last", backup, healthy},
		"among topics":   {"topics/last", backup, healthy},
		"in a topic":     {"topics/t/old", backup + "/topics/t/partition-000000", healthy},
		"unmounted disk": {"topics/gone", "nowhere", "cannot repair 1 of"},
	} {
		link := filepath.Join(data, c.link)
		require.NoError(t, os.Symlink(c.target, link))

		end := runCommand(t.Context(), nil, io.Discard, "repair "+data)
		assert.Contains(t, end.stdout+end.stderr, c.want, name)
		assert.Equal(t, strings.HasPrefix(c.want, "cannot"), end.code != 0, name)

		end = runCommand(t.Context(), nil, io.Discard, "repair --all "+data+"/topics")
		assert.NotContains(t, end.stdout, backup, name)
		require.NoError(t, os.Remove(link))
	}
}

func TestRepairPassesOverLostAndFound(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root can read every directory")
	}
	data := newCopySource(t)
	healthy := mustRunCommand(t, "", "repair "+data)

	for _, dir := range []string{"", "topics", "topics/t", "topics/t/partition-000000"} {
		require.NoError(t, os.Mkdir(filepath.Join(data, dir, "lost+found"), 0))
		assert.Equal(t, healthy, mustRunCommand(t, "", "repair "+data), dir)
	}

	require.NoError(t, os.Mkdir(filepath.Join(data, "topics", "unreadable"), 0))
	end := runCommand(t.Context(), nil, io.Discard, "repair "+data)
	assert.Contains(t, end.stderr, "permission denied")
}
