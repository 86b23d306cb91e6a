package foreign_test

import (
	"bufio"
	"context"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/foreign"
	"logbook/engine/stream"
	"logbook/internal/testcache"
)

// generateFixtures creates data directories with a Python script that shares no code with this package.
func generateFixtures(t testing.TB) (dir string, expected map[string][]string) {
	testcache.DependOn("testdata/seeds")
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	dir = t.TempDir()
	out, err := exec.Command(python, "../../testdata/seeds/lay_out.py", dir).CombinedOutput()
	require.NoError(t, err, string(out))
	f, err := os.Open(filepath.Join(dir, "expected.tsv"))
	require.NoError(t, err)
	defer f.Close()
	expected = map[string][]string{}
	for scan := bufio.NewScanner(f); scan.Scan(); {
		kind, row, _ := strings.Cut(scan.Text(), "\t")
		topic, rest, _ := strings.Cut(row, "\t")
		partition, record, _ := strings.Cut(rest, "\t")
		name := kind + " " + topic + "/" + partition
		expected[name] = append(expected[name], record)
	}
	return dir, expected
}

// readRows reads a partition and formats each record like a row of the fixture file expected.tsv.
func readRows(t *testing.T, d *foreign.Directory, p stream.Partition, maxBytes int) (out []string) {
	at, err := d.Offset(t.Context(), p, stream.Earliest, time.Time{})
	require.NoError(t, err)
	end, err := d.Offset(t.Context(), p, stream.Latest, time.Time{})
	require.NoError(t, err)
	for at < end {
		f, err := d.Fetch(t.Context(), stream.Fetch{Partition: p, Offset: at, MaxBytes: maxBytes})
		require.NoError(t, err)
		require.NotEmpty(t, f.Records)
		for _, r := range f.Records {
			key := "-"
			if r.Key != nil {
				key = hex.EncodeToString(r.Key)
			}
			out = append(out, fmt.Sprintf("%d\t%d\t%s\t%s", r.Offset, r.Timestamp.UnixNano(), key, hex.EncodeToString(r.Value)))
		}
		at = f.NextOffset
	}
	return out
}

// Records written by an independent implementation are read back byte for byte.
func TestEveryRecordIsRead(t *testing.T) {
	dir, expected := generateFixtures(t)
	for _, c := range []struct {
		kind    foreign.Kind
		in, as  string
		options foreign.Options
		topic   stream.Topic
	}{
		{
			foreign.PyStream, "pystream/data", "pystream", foreign.Options{Offsets: filepath.Join(dir, "pystream/offsets")},
			stream.Topic{Name: "events", Partitions: 3, Replication: 1, Partitioner: "sha256"},
		},
		{
			foreign.PyStream, "pystream/cluster-data", "pystream-cluster", foreign.Options{},
			stream.Topic{Name: "orders", Partitions: 1, Replication: 1, Partitioner: "sha256"},
		},
		{foreign.KafkaLite, "kafka-lite", "kafka-lite", foreign.Options{}, stream.Topic{Name: "clicks", Partitions: 2, Replication: 1, Partitioner: "fnv1a"}},
	} {
		t.Run(c.as, func(t *testing.T) {
			d, err := foreign.Open(c.kind, filepath.Join(dir, c.in), c.options)
			require.NoError(t, err)
			defer d.Close()
			topics, err := d.Topics(t.Context())
			require.NoError(t, err)
			require.Equal(t, []stream.Topic{c.topic}, topics)
			for id := range c.topic.Partitions {
				p := stream.Partition{Topic: c.topic.Name, ID: id}
				want := expected[c.as+" "+p.String()]
				require.NotEmpty(t, want)
				for _, maxBytes := range []int{0, 1, 5000} {
					require.Equal(t, want, readRows(t, d, p, maxBytes))
				}
			}
		})
	}
}

func TestOffsetsAndTails(t *testing.T) {
	dir, _ := generateFixtures(t)
	d, err := foreign.Open(foreign.PyStream, filepath.Join(dir, "pystream/data"), foreign.Options{Offsets: filepath.Join(dir, "pystream/offsets")})
	require.NoError(t, err)
	defer d.Close()
	groups, err := d.Groups(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []string{"analytics-worker", "billing"}, groups)
	g, err := d.DescribeGroup(t.Context(), "analytics-worker")
	require.NoError(t, err)
	require.Len(t, g.Offsets, 1)
	assert.Equal(t, []any{"events/1", int64(5), g.Offsets[0].HighWatermark - 5}, []any{g.Offsets[0].Partition.String(), g.Offsets[0].Offset, g.Offsets[0].Lag})
	assert.Empty(t, d.Tails())

	lite, err := foreign.Open(foreign.KafkaLite, filepath.Join(dir, "kafka-lite"), foreign.Options{})
	require.NoError(t, err)
	defer lite.Close()
	require.Len(t, lite.Tails(), 1)
	tail := lite.Tails()[0]
	assert.Equal(t, "clicks/1", tail.Partition.String())
	assert.EqualValues(t, 20+4+4+14-5, tail.Bytes)

	// Timestamp lookups work across segments.
	p := stream.Partition{Topic: "clicks", ID: 0}
	all := readRows(t, lite, p, 0)
	for i, row := range all {
		ns := strings.Split(row, "\t")[1]
		var n int64
		_, err := fmt.Sscan(ns, &n)
		require.NoError(t, err)
		at, err := lite.Offset(t.Context(), p, stream.AtTime, time.Unix(0, n))
		require.NoError(t, err)
		require.EqualValues(t, i, at)
	}
}

// Structural corruption is rejected with an error that names the cause.
func TestCorruptionIsRejected(t *testing.T) {
	for _, c := range []struct {
		name    string
		kind    foreign.Kind
		in      string
		file    string
		corrupt func(data []byte) []byte
		want    string
	}{
		{
			"PyStream's last record is truncated", foreign.PyStream, "pystream/data", "events/partition-000000/log.bin",
			func(b []byte) []byte { return b[:len(b)-1] }, "is corrupt at position",
		},
		{
			"a length of 4 GiB", foreign.PyStream, "pystream/data", "events/partition-000000/log.bin",
			func(b []byte) []byte { copy(b, "\x7f\xff\xff\xf0"); return b }, "is corrupt at position 0",
		},
		{"the lengths disagree", foreign.PyStream, "pystream/data", "events/partition-000001/log.bin", func(b []byte) []byte { b[23]++; return b }, "does not match"},
		{
			"duplicate offsets", foreign.PyStream, "pystream/data", "events/partition-000001/log.bin",
			func(b []byte) []byte { return append(b, b...) }, "found offset 0",
		},
		{
			"a partition too many", foreign.PyStream, "pystream/data", "events/topic.meta",
			func([]byte) []byte { return []byte(`{"version":1,"name":"events","partition_count":2}`) }, "says 2 partitions",
		},
		{
			"another name", foreign.PyStream, "pystream/data", "events/topic.meta",
			func([]byte) []byte { return []byte(`{"version":1,"name":"other","partition_count":3}`) }, `names topic "other"`,
		},
		{
			"path traversal", foreign.PyStream, "pystream/data", "events/topic.meta",
			func([]byte) []byte { return []byte(`{"version":1,"name":"../x","partition_count":3}`) }, "topic.meta",
		},
		{
			"future version", foreign.PyStream, "pystream/data", "events/topic.meta",
			func([]byte) []byte { return []byte(`{"version":2,"name":"events","partition_count":3}`) }, "unsupported version 2",
		},
		{"no JSON", foreign.PyStream, "pystream/data", "events/topic.meta", func([]byte) []byte { return []byte(`{`) }, "topic.meta"},
		{
			"replicas that differ", foreign.PyStream, "pystream/cluster-data", "broker-000002/topics/orders/partition-000000/log.bin",
			func(b []byte) []byte { b[30] ^= 1; return b }, "decide which is correct",
		},
		{"a gap between segments", foreign.KafkaLite, "kafka-lite", "clicks/0/00000000000000000000.log", func(b []byte) []byte { return b[:0] }, "is corrupt"},
		{
			"a damaged length that hides records", foreign.KafkaLite, "kafka-lite", "clicks/1/*",
			func(b []byte) []byte { b[16] = 0x7f; return b }, "follows at position",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, _ := generateFixtures(t)
			files, err := fs.Glob(os.DirFS(dir), c.in+"/"+c.file)
			require.NoError(t, err)
			require.NotEmpty(t, files)
			file := filepath.Join(dir, files[len(files)-1])
			data, err := os.ReadFile(file)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(file, c.corrupt(data), 0o600))
			_, err = foreign.Open(c.kind, filepath.Join(dir, c.in), foreign.Options{})
			require.ErrorContains(t, err, c.want)
		})
	}
	_, err := foreign.Open(foreign.PyStream, t.TempDir(), foreign.Options{})
	require.ErrorContains(t, err, "no topic")
	_, err = foreign.Open("sqlite", t.TempDir(), foreign.Options{})
	require.ErrorContains(t, err, "pystream")
}

// Open accepts symlinks and byte order marks, and suggests the right directory when given a nearby one.
func TestDirectoryHintsAndSymlinks(t *testing.T) {
	dir, _ := generateFixtures(t)
	data := filepath.Join(dir, "pystream/data")
	for _, c := range []struct {
		kind     foreign.Kind
		in, want string
	}{
		{foreign.PyStream, "pystream", "pystream topics in " + data},
		{foreign.PyStream, "pystream/data/events", "pystream topics in " + data},
		{foreign.KafkaLite, "pystream/data", "pystream topics in " + data},
		{foreign.PyStream, "kafka-lite", "kafka-lite topics in " + filepath.Join(dir, "kafka-lite")},
		{foreign.KafkaLite, "kafka-lite/clicks", "kafka-lite topics in " + filepath.Join(dir, "kafka-lite")},
	} {
		_, err := foreign.Open(c.kind, filepath.Join(dir, c.in), foreign.Options{})
		assert.ErrorContains(t, err, c.want, c.in)
	}
	_, err := foreign.Open(foreign.PyStream, data, foreign.Options{Offsets: filepath.Join(dir, "kafka-lite")})
	assert.ErrorContains(t, err, "no committed offsets found")

	meta := filepath.Join(data, "events/topic.meta")
	text, err := os.ReadFile(meta)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(meta, append([]byte("\ufeff"), text...), 0o600))
	other := filepath.Join(dir, "another disk")
	require.NoError(t, os.Rename(filepath.Join(data, "events"), other))
	require.NoError(t, os.Symlink(other, filepath.Join(data, "events")))
	d, err := foreign.Open(foreign.PyStream, data, foreign.Options{Offsets: t.TempDir()})
	require.NoError(t, err)
	defer d.Close()
	topics, err := d.Topics(t.Context())
	require.NoError(t, err)
	assert.Len(t, topics, 1)
}

// createPaths returns a directory of empty files. A path that ends in a slash is a directory.
func createPaths(t *testing.T, paths string) string {
	dir := t.TempDir()
	for path := range strings.FieldsSeq(paths) {
		parent, file := filepath.Split(path)
		require.NoError(t, os.MkdirAll(filepath.Join(dir, parent), 0o700))
		if file != "" {
			require.NoError(t, os.WriteFile(filepath.Join(dir, path), nil, 0o600))
		}
	}
	return dir
}

func TestEmptyPartitionsCountOnlyInTheTopicsLayout(t *testing.T) {
	for paths, want := range map[string]map[string]int{
		"t/0/LOG t/1/LOG t-2/0/LOG":   {"t": 2, "t-2": 1},
		"t-0/LOG t-1/LOG t-2/0/LOG":   {"t": 2, "t-2": 1},
		"t-0/LOG t-1/partition-0/":    {"t": 1, "t-1": 1},
		"t/0/LOG t/1/ t-1/0/LOG t-2/": {"t": 2, "t-1": 1},
		"t/0/LOG t-1/notes.txt":       {"t": 1},
		"t-0/LOG t/1/":                {"t": 1},
		"t/0/ t-1/":                   {"t": 1},
		"t-0/ t-1/ t/2/":              {"t": 2},
		"t/0/ t-0/0/LOG":              {"t": 1, "t-0": 1},
		"t/0/LOG t-1/LOG":             {"t": 2},
	} {
		dir := createPaths(t, strings.ReplaceAll(paths, "LOG", "00000000000000000000.log"))
		d, err := foreign.Open(foreign.KafkaLite, dir, foreign.Options{})
		require.NoError(t, err, paths)
		topics, err := d.Topics(t.Context())
		require.NoError(t, err)
		require.NoError(t, d.Close())

		got := map[string]int{}
		for _, topic := range topics {
			got[topic.Name] = topic.Partitions
		}
		assert.Equal(t, want, got, paths)
	}
}

func TestPartitionsWithoutSegments(t *testing.T) {
	const segment = "/00000000000000000000.log"
	for name, c := range map[string]struct {
		paths   string
		want    int
		wantErr string
	}{
		"last":            {paths: "t/0" + segment + " t/1/ t/2/", want: 3},
		"first":           {paths: "t/0/ t/1" + segment, want: 2},
		"all":             {paths: "t/0/ t/1/", want: 2},
		"flat layout":     {paths: "t-0" + segment + " t-1/", want: 2},
		"hidden file":     {paths: "t/0" + segment + " t/1/.DS_Store", want: 2},
		"other folders":   {paths: "t/0" + segment + " t/2024/ old-2024/ notes/0/a.txt", want: 1},
		"renamed segment": {paths: "t/0" + segment + " t/1" + segment + ".gz", wantErr: "if 00000000000000000000.log.gz holds no records"},
		"stray folder":    {paths: "t-0" + segment + " t-1/2024/", wantErr: "no segment"},
		"gap":             {paths: "t/0/ t/2" + segment, wantErr: "partition 1 is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := foreign.Open(foreign.KafkaLite, createPaths(t, c.paths), foreign.Options{})
			if c.wantErr != "" {
				assert.ErrorContains(t, err, c.wantErr)
				return
			}
			require.NoError(t, err)
			defer d.Close()

			topics, err := d.Topics(t.Context())
			require.NoError(t, err)
			require.Len(t, topics, 1)
			assert.Equal(t, c.want, topics[0].Partitions)

			for id := range c.want {
				f, err := d.Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: "t", ID: id}})
				require.NoError(t, err)
				assert.Empty(t, f.Records)
			}
		})
	}
}

func TestDirectoryIsReadOnly(t *testing.T) {
	dir, _ := generateFixtures(t)
	d, err := foreign.Open(foreign.KafkaLite, filepath.Join(dir, "kafka-lite"), foreign.Options{})
	require.NoError(t, err)
	defer d.Close()
	c := stream.New(d)
	_, err = c.Create(context.Background(), stream.Topic{Name: "x", Partitions: 1})
	var fe *failure.Error
	require.ErrorAs(t, err, &fe)
	assert.Contains(t, fe.Message, "read-only")
}

// FuzzOpen opens directories with arbitrary log contents.
func FuzzOpen(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x14\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"), true)
	f.Add(make([]byte, 24), false)
	f.Fuzz(func(t *testing.T, data []byte, pystream bool) {
		dir := t.TempDir()
		kind, file := foreign.KafkaLite, "t/0/00000000000000000000.log"
		if pystream {
			kind, file = foreign.PyStream, "t/partition-000000/log.bin"
			require.NoError(t, os.MkdirAll(filepath.Join(dir, "t"), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, "t", "topic.meta"), []byte(`{"version":1,"name":"t","partition_count":1}`), 0o600))
		}
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), data, 0o600))
		d, err := foreign.Open(kind, dir, foreign.Options{})
		if err != nil {
			return
		}
		read := len(readRows(t, d, stream.Partition{Topic: "t"}, 1))
		if pystream {
			require.LessOrEqual(t, read*24, len(data))
		}
		require.NoError(t, d.Close())
	})
}
