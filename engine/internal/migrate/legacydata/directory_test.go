package legacydata_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/internal/migrate/legacydata"
	"logbook/engine/internal/testkit/datacompat"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// loadGolden returns an in-memory disk with a golden data directory in the old layout, and a dump of its expected
// contents.
func loadGolden(t *testing.T, name string) (*vfs.Mem, string) {
	t.Helper()
	files, err := datacompat.ReadArchive("../../../../testdata/stored/LAYOUT-1.tgz")
	require.NoError(t, err)
	m, contents := vfs.NewMem(), ""
	for _, f := range files {
		switch {
		case f.Name == name+".txt":
			contents = string(f.Data)
		case f.Name != name && !strings.HasPrefix(f.Name, name+string(filepath.Separator)):
		case f.Mode.IsDir():
			require.NoError(t, m.MkdirAll(f.Name))
		default:
			require.NoError(t, m.MkdirAll(filepath.Dir(f.Name)))
			require.NoError(t, vfs.WriteNew(m, f.Name, append(f.Data, make([]byte, f.Size-int64(len(f.Data)))...)))
			require.NoError(t, m.SyncDir(filepath.Dir(f.Name)))
		}
	}
	require.NotEmpty(t, contents)
	return m, contents
}

// options returns log options with small segments, because the in-memory file system is slow with large files.
func options(m *vfs.Mem) commitlog.Options { return commitlog.Options{FS: m, SegmentBytes: 1 << 14} }

func migrate(m *vfs.Mem, dir string) error {
	return legacydata.Migrate(legacydata.Directory{Path: dir, ID: 1, Brokers: []replica.BrokerID{1}, Log: options(m)})
}

// checkContents opens dir with engine.Open and compares a dump of its contents with the expected one.
func checkContents(t *testing.T, m *vfs.Mem, dir, contents string) error {
	e, err := engine.Open(dir, engine.Options{FS: m})
	if err != nil {
		return err
	}
	defer e.Close()
	var found strings.Builder
	if err := datacompat.Log(t.Context(), &found, e.Client); err != nil {
		return err
	}
	if found.String() != contents {
		return fmt.Errorf("got\n%s, want\n%s", found.String(), contents)
	}
	return nil
}

// migrateAndDump migrates dir and returns its metadata and records as text. It reads the logs directly, which is about
// 100 times faster than starting the engine.
func migrateAndDump(m *vfs.Mem, dir string) (string, error) {
	if err := migrate(m, dir); err != nil {
		return "", err
	}
	opt := options(m)
	store, image, err := metadata.OpenStore(filepath.Join(dir, metadata.LogName), opt)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	fmt.Fprintln(&out, image.Brokers())
	for p, a := range image.Assignments() {
		l, err := commitlog.Open(filepath.Join(dir, "topics", p.Topic, fmt.Sprintf("partition-%06d", p.ID)), opt)
		if err != nil {
			return "", err
		}
		last := map[string]string{} // keep each key's last value: a repeated migration copies committed offsets twice
		for r, err := range l.Records(l.StartOffset()) {
			if err != nil {
				return "", err
			}
			last[string(r.Key)] = string(r.Value)
		}
		if p.Topic == "__groups" {
			fmt.Fprintln(&out, p, a, last)
		} else if err := datacompat.Records(&out, p.String(), l.StartOffset(), l.EndOffset(), l.Records(l.StartOffset())); err != nil {
			return "", err
		}
		if err := l.Close(); err != nil {
			return "", err
		}
	}
	return out.String(), errors.Join(store.Close(), checkNoOldFiles(m, dir))
}

// checkNoOldFiles returns an error if a file of the old layout remains.
func checkNoOldFiles(m *vfs.Mem, dir string) error {
	for _, name := range m.Files(dir) {
		first, _, _ := strings.Cut(strings.TrimPrefix(name, dir+string(filepath.Separator)), string(filepath.Separator))
		if filepath.Ext(name) == ".meta" && filepath.Base(name) != "log.meta" || first == "offsets" || first == "groups" {
			return fmt.Errorf("%s was not removed", name)
		}
	}
	return nil
}

// referenceDump migrates a copy of dir without faults and returns the dump that every other run must match.
func referenceDump(t *testing.T, m *vfs.Mem, dir, contents string) string {
	t.Helper()
	m = m.Kill()
	want, err := migrateAndDump(m, dir)
	require.NoError(t, err)
	require.NoError(t, checkContents(t, m, dir, contents))
	return want
}

// loadSmallGolden loads the golden directory "embedded" and trims it to one partition, for tests that migrate it many
// times.
func loadSmallGolden(t *testing.T) (*vfs.Mem, string) {
	t.Helper()
	m, contents := loadGolden(t, "embedded")
	for _, name := range m.Files("embedded/topics") {
		if !strings.Contains(filepath.ToSlash(name), "flights/partition-000000/") && filepath.Base(name) != "topic.meta" ||
			strings.Contains(name, "latest") || strings.Contains(name, "empty") {
			require.NoError(t, m.Remove(name))
			require.NoError(t, m.SyncDir(filepath.Dir(name)))
		}
	}
	m.Edit("embedded/topics/flights/topic.meta", func(b []byte) []byte {
		return []byte(strings.Replace(string(b), `"partition_count":3`, `"partition_count":1`, 1))
	})
	flights, after := strings.Index(contents, "topic flights"), strings.Index(contents, "flights/1 from")
	return m, contents[flights:after] + contents[strings.Index(contents, "group "):]
}

// A power failure at any point of the migration loses nothing. LOGBOOK_CRASH=all checks many more crash states.
func TestCrashDuringEmbeddedMigration(t *testing.T) {
	m, contents := loadSmallGolden(t)
	want := referenceDump(t, m, "embedded", contents)
	m.BlockSize = 64
	stride, limit := 5, 2
	if os.Getenv("LOGBOOK_CRASH") == "all" {
		stride, limit = 1, 20
	}
	rng, points, states := rand.New(rand.NewPCG(1, 1)), 0, 0
	m.After = func(op vfs.Op) {
		points++
		if t.Failed() || points%stride != 0 && op.Kind != vfs.OpRemove {
			return
		}
		for c := range m.Crashes(limit, rng) {
			states++
			found, err := migrateAndDump(c.FS, "embedded")
			if !assert.NoError(t, err, "after %s (on disk: %s)", op, c.What) || !assert.Equal(t, want, found, "after %s (on disk: %s)", op, c.What) {
				return
			}
		}
	}
	require.NoError(t, migrate(m, "embedded"))
	assert.Greater(t, states, 50)
	t.Logf("%d points, %d states", points, states)
}

// A broker's metadata is migrated atomically: cluster.meta stays authoritative until the metadata log is durable.
func TestCrashDuringBrokerMigration(t *testing.T) {
	m, contents := loadGolden(t, "broker")
	want := referenceDump(t, m, "broker", contents)
	rng, tried := rand.New(rand.NewPCG(1, 1)), 0
	m.After = func(op vfs.Op) {
		if !strings.Contains(op.Name, metadata.LogName) && filepath.Base(op.Name) != "cluster.meta" || t.Failed() {
			return
		}
		tried++
		if tried%5 != 0 && op.Kind != vfs.OpRemove {
			return
		}
		for c := range m.Crashes(1, rng) {
			found, err := migrateAndDump(c.FS, "broker")
			require.NoError(t, err, "after %s (on disk: %s)", op, c.What)
			require.Equal(t, want, found, "after %s (on disk: %s)", op, c.What)
		}
	}
	require.NoError(t, migrate(m, "broker"))
	assert.Positive(t, tried)
}

// After an I/O error, the next start repeats the migration.
func TestDiskErrorDuringMigration(t *testing.T) {
	clean, contents := loadSmallGolden(t)
	want, before := referenceDump(t, clean, "embedded", contents), clean.Ops()
	require.NoError(t, migrate(clean, "embedded"))
	for k := 1; k <= clean.Ops()-before; k += 5 {
		m, _ := loadSmallGolden(t)
		m.Inject(vfs.FailNth(m.Ops()+k, syscall.ENOSPC))
		err := migrate(m, "embedded")
		m.Inject(nil)
		found, again := migrateAndDump(m.LosePower(), "embedded")
		require.NoError(t, again, "operation %d failed: %v", k, err)
		require.Equal(t, want, found, "operation %d failed: %v", k, err)
	}
}

// Invalid metadata is rejected with its path and left unchanged.
func TestCorruptMetadata(t *testing.T) {
	for _, x := range []struct{ name, file, from, to, says string }{
		{"embedded", "topics/flights/topic.meta", `"partition_count":3`, `"partition_count":0`, "0 partitions"},
		{"embedded", "topics/flights/topic.meta", `murmur2`, `murmur9`, "murmur9"},
		{"embedded", "topics/flights/topic.meta", `}`, ``, "EOF"},
		{"broker", "cluster.meta", `"version": 1`, `"version": 7`, "version 7"},
		{"broker", "cluster.meta", `"leader": 1`, `"leader": 5`, "leader 5"},
		{"broker", "cluster.meta", `"router"`, `"rooter"`, "rooter"},
	} {
		m, _ := loadGolden(t, x.name)
		file := filepath.Join(x.name, filepath.FromSlash(x.file))
		m.Edit(file, func(b []byte) []byte { return []byte(strings.Replace(string(b), x.from, x.to, 1)) })
		before, err := vfs.ReadFile(m, file, 1<<20)
		require.NoError(t, err)
		err = migrate(m, x.name)
		_, ours := errors.AsType[*legacydata.Error](err)
		assert.True(t, ours, "%v", err)
		assert.ErrorContains(t, err, x.says)
		assert.ErrorContains(t, err, x.name+string(filepath.Separator))
		after, err := vfs.ReadFile(m, file, 1<<20)
		require.NoError(t, err)
		assert.Equal(t, before, after)
	}
}

// Migration fails while the old release still holds a lock in the directory.
func TestADirectoryInUse(t *testing.T) {
	for _, x := range [][2]string{
		{"embedded", "offsets/lock"}, {"embedded", "topics/flights/partition-000001/lock"}, {"broker", "topics/flights/partition-000001/lock"},
	} {
		m, _ := loadGolden(t, x[0])
		lock, err := m.Lock(filepath.Join(x[0], filepath.FromSlash(x[1])))
		require.NoError(t, err)
		_, locked := errors.AsType[*commitlog.LockedError](migrate(m, x[0]))
		assert.True(t, locked, x)
		require.NoError(t, lock.Close())
		require.NoError(t, migrate(m, x[0]))
	}
}

// Migration fails for a topic that has records but no topic.meta file, because skipping the topic would hide its
// records.
func TestATopicWithoutItsFile(t *testing.T) {
	m, contents := loadGolden(t, "embedded")
	file := filepath.Join("embedded", "topics", "flights", "topic.meta")
	require.NoError(t, m.Rename(file, file+".saved"))
	err := migrate(m, "embedded")
	missing, ours := errors.AsType[*legacydata.Error](err)
	require.True(t, ours, "%v", err)
	assert.Equal(t, file, missing.File)
	assert.ErrorContains(t, err, "partition-000000 holds records")

	require.NoError(t, m.Rename(file+".saved", file))
	assert.NoError(t, checkContents(t, m, "embedded", contents), "after the file is restored")
}

// Stray files such as .DS_Store are ignored and kept.
func TestFilesOfOtherPrograms(t *testing.T) {
	m, _ := loadGolden(t, "embedded")
	dir := t.TempDir()
	for _, name := range m.Files("embedded") {
		data, err := vfs.ReadFile(m, name, 1<<30)
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	dir = filepath.Join(dir, "embedded")
	theirs := filepath.Join(dir, "topics", ".DS_Store")
	require.NoError(t, os.WriteFile(theirs, []byte("theirs"), 0o600))
	require.NoError(t, legacydata.Migrate(legacydata.Directory{Path: dir, ID: 1, Brokers: []replica.BrokerID{1}, Log: commitlog.Options{FS: vfs.OS}}))
	assert.FileExists(t, theirs)
	assert.NoFileExists(t, filepath.Join(dir, "topics", "flights", "topic.meta"))
}
