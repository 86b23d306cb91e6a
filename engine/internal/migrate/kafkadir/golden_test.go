package kafkadir_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/foreign"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/testkit/datacompat"
	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/server"
	"logbook/engine/stream"
)

var update = flag.Bool("update", false, "update the golden files")

// unpack extracts the test fixture and returns its path. The fixture is a data directory that Apache Kafka 4.3.1 wrote
// during a run of TestFilesMatchApacheKafka, minus the index files.
func unpack(t *testing.T) string {
	dir := t.TempDir()
	files, err := datacompat.ReadArchive("testdata/kafka-4.3.1.tar.gz")
	require.NoError(t, err)
	require.NoError(t, datacompat.Extract(dir, files))
	return dir
}

// The records match what read_committed Kafka consumers saw when the directory was captured.
func TestGoldenKafkaDirectory(t *testing.T) {
	d, err := foreign.Open(foreign.Kafka, unpack(t), foreign.Options{})
	require.NoError(t, err)
	defer d.Close()
	digests, err := mirror.Digests(t.Context(), stream.New(d))
	require.NoError(t, err)
	got, err := json.MarshalIndent(digests, "", " ")
	require.NoError(t, err)
	if *update {
		require.NoError(t, os.WriteFile("testdata/kafka-4.3.1.json", got, 0o644))
	}
	want, err := os.ReadFile("testdata/kafka-4.3.1.json")
	require.NoError(t, err)
	assert.JSONEq(t, string(want), string(got))
	groups, err := d.Groups(t.Context())
	require.NoError(t, err)
	assert.Contains(t, groups, "readers")
}

func TestImportKeepsCompression(t *testing.T) {
	d, err := foreign.Open(foreign.Kafka, unpack(t), foreign.Options{})
	require.NoError(t, err)
	defer d.Close()
	target, err := engine.Open(t.TempDir(), engine.Options{ManualMaintenance: true})
	require.NoError(t, err)
	defer target.Close()
	for name, codec := range map[string]record.Compression{
		"files-none": record.None, "files-gzip": record.Gzip, "files-snappy": record.Snappy, "files-lz4": record.LZ4, "files-zstd": record.Zstd,
	} {
		_, err := mirror.Copy(t.Context(), stream.New(d), target.Client, mirror.Options{Topics: []string{name}})
		require.NoError(t, err)
		require.NoError(t, mirror.Verify(t.Context(), stream.New(d), target.Client, name))
		f, err := target.Transport().Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: name}})
		require.NoError(t, err)
		require.NotEmpty(t, f.Records)
		assert.Equal(t, codec, f.Compression)
	}
}

// A Kafka broker's data can be read when it is spread over several log.dirs. If a directory is left out, the error
// names a missing partition.
func TestSeveralDirectoriesOfOneBroker(t *testing.T) {
	whole, first, second := unpack(t), unpack(t), t.TempDir()
	meta, err := os.ReadFile(filepath.Join(first, "meta.properties"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(second, "meta.properties"), meta, 0o644))
	moved, err := fs.Glob(os.DirFS(first), "*-1")
	require.NoError(t, err)
	for _, name := range moved {
		require.NoError(t, os.Rename(filepath.Join(first, name), filepath.Join(second, name)))
	}
	read := func(dir string) ([]mirror.Digest, map[stream.Partition]int64) {
		d, err := foreign.Open(foreign.Kafka, dir, foreign.Options{})
		require.NoError(t, err)
		defer d.Close()
		digests, err := mirror.Digests(t.Context(), stream.New(d))
		require.NoError(t, err)
		offsets, err := d.Committed(t.Context(), "readers")
		require.NoError(t, err)
		return digests, offsets
	}
	digests, offsets := read(whole)
	for _, dirs := range []string{first + "," + second, second + ", " + first} {
		got, committed := read(dirs)
		assert.Equal(t, digests, got)
		assert.Equal(t, offsets, committed)
	}
	for _, dir := range []string{first, second} {
		d, err := foreign.Open(foreign.Kafka, dir, foreign.Options{})
		require.NoError(t, err)
		_, err = stream.New(d).Topic(t.Context(), "files-none")
		assert.ErrorContains(t, err, "of files-none is missing")
		require.NoError(t, d.Close())
	}
	_, err = kafkadir.ReadAll(first, first)
	require.ErrorContains(t, err, "the same partition is in")
	d, err := kafkadir.Read(first)
	require.NoError(t, err)
	_, _, err = kafkadir.TakeOver(d, t.TempDir(), 1, slog.New(slog.DiscardHandler))
	require.ErrorIs(t, err, kafkadir.ErrNotAlone)
}

// Logbook can run directly on a data directory written by Apache Kafka. Produced records survive a restart, and a new
// partition's directory holds no Logbook-specific files.
func TestServeKafkaDirectory(t *testing.T) {
	dir, data := unpack(t), filepath.Join(t.TempDir(), "data")
	count := 0
	for round := range 2 {
		d, err := kafkadir.Read(dir)
		require.NoError(t, err)
		files, lock, err := kafkadir.TakeOver(d, data, 1, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		b, err := server.Open(server.Config{ID: 1, Data: data, Acks: replica.Quorum, AutoCreate: true, Log: commitlog.Options{FS: files}})
		require.NoError(t, err)
		peer, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		clients, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		b.ServeKafka(clients)
		ctx, stop := context.WithCancel(t.Context())
		served := make(chan error, 1)
		go func() { served <- b.Serve(ctx, peer) }()

		k, err := kgo.NewClient(kgo.SeedBrokers(clients.Addr().String()), kgo.ConsumeTopics("files-lz4", "files-new"), kgo.DisableFetchSessions(),
			kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1))
		require.NoError(t, err)
		for _, topic := range []string{"files-lz4", "files-new"} {
			require.NoError(t, k.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: fmt.Append(nil, "round ", round)}).FirstErr())
		}
		seen := 0
		for end := time.Now().Add(20 * time.Second); seen < 100+2*(round+1) && time.Now().Before(end); {
			poll, enough := context.WithTimeout(ctx, time.Second)
			seen += k.PollFetches(poll).NumRecords()
			enough()
		}
		count = seen
		k.Close()
		stop()
		require.NoError(t, <-served)
		require.NoError(t, lock.Close())
	}
	assert.Equal(t, 104, count)
	for _, name := range []string{"files-lz4-0", "files-lz4-1", "files-new-0"} {
		l, err := commitlog.OpenReadOnly(nil, filepath.Join(dir, name), 0)
		require.NoError(t, err)
		require.NoError(t, l.Verify())
		assert.Zero(t, l.Recovery().CutBytes)
		require.NoError(t, l.Close())
	}
	entries, err := os.ReadDir(filepath.Join(dir, "files-new-0"))
	require.NoError(t, err)
	assert.Len(t, entries, 1, "the partition has one segment and no Logbook-specific files")
}

// Corruption is reported with the path of the affected file.
func TestCorruptKafkaDirectory(t *testing.T) {
	for file, change := range map[string]func([]byte) []byte{
		"files-gzip-0/00000000000000000000.log":         func(b []byte) []byte { b[100] ^= 1; return b },
		"__cluster_metadata-0/00000000000000000000.log": func(b []byte) []byte { b[100] ^= 1; return b },
		"log-start-offset-checkpoint":                   func([]byte) []byte { return []byte("0\n1\nfiles-truncated zero\n") },
		"files-lz4-0/partition.metadata":                func([]byte) []byte { return []byte("version: 0\ntopic_id: short\n") },
		"meta.properties":                               func([]byte) []byte { return []byte("node.id=one\n") },
	} {
		dir := unpack(t)
		name := filepath.Join(dir, file)
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(name, change(data), 0o644))
		_, err = foreign.Open(foreign.Kafka, dir, foreign.Options{})
		assert.ErrorContains(t, err, filepath.Join(dir, filepath.Dir(file)), file)
	}
}

func FuzzDecisions(f *testing.F) {
	f.Add([]byte{1, 2, 0, 4, 'a', 'b', 'c', 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 0})
	f.Add([]byte{1, 4, 0, 2, 4, 'a', 'b', 'c', 2, 'k', 0, 0})
	f.Fuzz(func(t *testing.T, value []byte) { kafkadir.ApplyMetadataRecord(value) })
}
