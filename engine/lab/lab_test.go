package lab_test

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/group"
	"logbook/engine/lab"
	"logbook/engine/record"
)

// captureStdout runs fn and returns its standard output.
func captureStdout(t *testing.T, fn func()) string {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	stdout := os.Stdout
	os.Stdout = w
	defer func() { os.Stdout = stdout }()
	out := make(chan string)
	go func() {
		b, _ := io.ReadAll(r)
		out <- string(b)
	}()
	fn()
	w.Close()
	return <-out
}

func TestScratchPersistsUntilFresh(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	file := filepath.Join(lab.Fresh("x"), "f")
	require.NoError(t, os.WriteFile(file, nil, 0o644))
	assert.Equal(t, filepath.Dir(file), lab.Dir("x"))
	assert.FileExists(t, file)
	lab.Fresh("y")
	assert.FileExists(t, file, "another lesson's scratch is not touched")
	lab.Fresh("x")
	assert.NoFileExists(t, file)
}

func TestFilePersistsBetweenCalls(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	require.NoError(t, os.WriteFile(lab.File("x/f"), []byte("DTW"), 0o644))
	data, err := os.ReadFile(lab.File("x/f"))
	require.NoError(t, err)
	assert.Equal(t, "DTW", string(data))
}

func TestFlightsAreRealAndInOrder(t *testing.T) {
	n := 0
	var last time.Time
	for f := range lab.Flights(1 << 30) {
		require.False(t, f.Time().Before(last), "flight %d", n)
		require.Len(t, f.Origin, 3)
		last = f.Time()
		n++
	}
	assert.Equal(t, 20_000, n)
}

func TestShowFrameAsText(t *testing.T) {
	frame, err := record.V0.AppendFrames(nil, []record.Record{{Timestamp: time.Unix(0, 0), Value: []byte("a payload of 24 bytes !!")}}, record.Encoding{})
	require.NoError(t, err)
	frame[23] = 9
	want := `0000  00 00 00 2c                                      record_length   44
0004  00 00 00 00 00 00 00 00                          offset          0
000c  00 00 00 00 00 00 00 00                          timestamp_ns    1970-01-01T00:00:00Z
0014  00 00 00 09                                      payload_length  9  ← disagrees with record_length: 20 + 9 is not 44
0018  61 20 70 61 79 6c 6f 61 64                       payload         "a payload"
`
	assert.Equal(t, want, captureStdout(t, func() { lab.ShowFrame(record.V0, frame) }))
}

func TestShowLog(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	l, err := commitlog.Open(dir, commitlog.Options{SegmentBytes: 200})
	require.NoError(t, err)
	defer l.Close()
	for range 5 {
		_, err := l.Append(record.Record{Value: make([]byte, 30)})
		require.NoError(t, err)
	}
	want := `format 2, log start offset 0, log end offset 5
00000000000000000000.log  offsets 0 to 1      196 bytes  closed
  batches: 0 (98 bytes), 1 (98 bytes)
00000000000000000002.log  offsets 2 to 3      196 bytes  closed
  batches: 2 (98 bytes), 3 (98 bytes)
00000000000000000004.log  offsets 4 to 4       98 bytes  active, durable to byte 98, 102 zeros preallocated
`
	assert.Equal(t, want, captureStdout(t, func() { lab.ShowLog(dir) }))
}

func TestShowLogOfAnEngine(t *testing.T) {
	dir := t.TempDir()
	e := lab.Must(engine.Open(dir, engine.Options{}))
	flights := lab.Must(e.OpenTopic(t.Context(), "flights", 1, nil))
	lab.Must(flights.Append(t.Context(), lab.Values("DTW")[0]))
	require.NoError(t, e.Close())
	assert.Regexp(t, `^topics/flights/.*\n.*log end offset 1\n`, captureStdout(t, func() { lab.ShowLog(dir) }))
}

func TestShowTransactions(t *testing.T) {
	at := time.Unix(978307200, 0)
	batch := func(value string, producer int64) []byte {
		enc := record.Encoding{Timestamp: at}
		if producer > 0 {
			enc.Producer, enc.Transactional = &record.Producer{ID: producer}, true
		}
		b, err := record.V2.AppendFrames(nil, []record.Record{{Value: []byte(value)}}, enc)
		require.NoError(t, err)
		return b
	}
	marker := func(producer int64, commit bool) []byte {
		b, err := record.Marker{ProducerID: producer, ProducerEpoch: 1, Commit: commit}.AppendFrame(nil, at)
		require.NoError(t, err)
		return b
	}
	log := slices.Concat(batch("a", 1), batch("<b>", 2), batch("c", 0), marker(2, false), batch("d", 2), marker(1, true))
	record.V2.Assign(log, 0, 0)
	batches, err := record.ParseAll(record.V2, log)
	require.NoError(t, err)
	require.Equal(t, `offset 0, producer epoch 0: a (committed)
offset 1, producer epoch 0: <b> (aborted)
offset 2: c
offset 3, producer epoch 1: abort (marker)
offset 4, producer epoch 0: d (open)
offset 5, producer epoch 1: commit (marker)
`, captureStdout(t, func() { lab.ShowTransactions(batches) }))
}

func TestShowGenerations(t *testing.T) {
	p := func(id int) group.Partition { return group.Partition{Topic: "t", ID: id} }
	history := []lab.Generation{
		{Number: 1, What: "a joins", Owners: map[string][]group.Partition{"a": {p(0), p(1)}}},
		{Number: 2, What: "b <joins>", Owners: map[string][]group.Partition{"b": {p(1)}, "a": {p(0)}}},
	}
	want := "generation 1: a joins\n  a        t/0 t/1\ngeneration 2: b <joins>\n  a        t/0\n  b        t/1\n"
	assert.Equal(t, want, captureStdout(t, func() { lab.ShowGenerations(history) }))
}
