package commitlog_test

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Most benchmarks also measure plain system calls, so that one run shows the log's overhead:
//
//	go test -run - -bench . ./engine/commitlog

func openBench(b *testing.B, opt commitlog.Options) *commitlog.Log {
	l, err := commitlog.Open(filepath.Join(b.TempDir(), "log"), opt)
	require.NoError(b, err)
	b.Cleanup(func() { l.Close() })
	return l
}

var payload = make([]byte, 100)

// rawFile creates an OS file that is preallocated to size bytes.
func rawFile(b *testing.B, size int64) *os.File {
	f, err := os.Create(filepath.Join(b.TempDir(), "raw"))
	require.NoError(b, err)
	b.Cleanup(func() { f.Close() })
	require.NoError(b, f.Truncate(size))
	return f
}

// Measures one writer that waits for each fsync. The raw/ cases call pwrite and fdatasync directly, as a baseline.
func BenchmarkOneWriter(b *testing.B) {
	raw := func(size int64) func(*testing.B) {
		return func(b *testing.B) {
			f := rawFile(b, size)
			frame := make([]byte, 171)
			for i := 0; b.Loop(); i++ {
				if _, err := f.WriteAt(frame, int64(i*len(frame))); err != nil {
					b.Fatal(err)
				}
				if err := rawSync(f); err != nil {
					b.Fatal(err)
				}
			}
		}
	}
	b.Run("raw/growing", raw(0))
	b.Run("raw/preallocated", raw(64<<20))
	b.Run("log", func(b *testing.B) {
		l := openBench(b, commitlog.Options{})
		b.ReportAllocs()
		for b.Loop() {
			if _, err := l.Append(record.Record{Value: payload}); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// Measures 64 concurrent writers that wait for each fsync. The baseline is a minimal group commit on a plain file.
func BenchmarkSixtyFourWriters(b *testing.B) {
	const writers = 64
	run := func(b *testing.B, write func() error) {
		var wg sync.WaitGroup
		for w := range writers {
			n := b.N / writers
			if w < b.N%writers {
				n++
			}
			wg.Go(func() {
				for range n {
					if err := write(); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		wg.Wait()
		b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "acks/s")
	}
	b.Run("raw", func(b *testing.B) {
		f := rawFile(b, 64<<20)
		frame := make([]byte, 171)
		g := rawGroup{synced: sync.Cond{L: new(sync.Mutex)}}
		run(b, func() error { return g.write(f, frame) })
	})
	b.Run("log", func(b *testing.B) {
		l := openBench(b, commitlog.Options{})
		run(b, func() error {
			_, err := l.Append(record.Record{Value: payload})
			return err
		})
		s := l.Stats()
		b.ReportMetric(float64(s.Frames)/float64(s.Rounds), "acks/sync")
	})
}

// rawGroup is a minimal group commit on a plain file.
type rawGroup struct {
	synced  sync.Cond
	queue   []byte
	round   int // number of the group commit that will write the queued bytes
	done    int // number of completed group commits
	writing bool
	end     int64
}

func (g *rawGroup) write(f *os.File, frame []byte) (err error) {
	g.synced.L.Lock()
	defer g.synced.L.Unlock()
	g.queue = append(g.queue, frame...)
	for mine := g.round; g.done <= mine; {
		if g.writing {
			g.synced.Wait()
			continue
		}
		g.writing = true
		b := g.queue
		g.queue = nil
		g.round++
		g.synced.L.Unlock()
		if _, err = f.WriteAt(b, g.end); err == nil {
			err = rawSync(f)
		}
		g.synced.L.Lock()
		g.end += int64(len(b))
		g.done++
		g.writing = false
		g.synced.Broadcast()
	}
	return err
}

// Measures group commit across logs: 64 writers append to 1, 4, 16 or 64 logs. Each case runs with and without a
// write-ahead log that all the logs share.
func BenchmarkSharedCommitter(b *testing.B) {
	for _, journal := range []bool{false, true} {
		for _, n := range []int{1, 4, 16, 64} {
			b.Run(fmt.Sprintf("journal=%v/logs=%d", journal, n), func(b *testing.B) {
				dir, opt := b.TempDir(), commitlog.Options{Committer: commitlog.NewCommitter()}
				if journal {
					j, err := vfs.OpenJournal(vfs.OS, dir, vfs.JournalOptions{})
					if errors.Is(err, errors.ErrUnsupported) {
						b.Skip("this file system cannot flush files together")
					}
					require.NoError(b, err)
					defer j.Close()
					opt.FS = j
				}
				logs := make([]*commitlog.Log, n)
				for i := range logs {
					l, err := commitlog.Open(filepath.Join(dir, fmt.Sprint(i)), opt)
					require.NoError(b, err)
					defer l.Close()
					logs[i] = l
				}
				var wg sync.WaitGroup
				b.ResetTimer()
				for w := range 64 {
					l := logs[w%n]
					wg.Go(func() {
						for range b.N/64 + 1 {
							if _, err := l.Append(record.Record{Value: payload}); err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				wg.Wait()
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "acks/s")
				b.StopTimer()
			})
		}
	}
}

// Measures one writer that appends batches of 1,000 records of 1 KiB and waits for each fsync.
func BenchmarkBatches(b *testing.B) {
	b.Run("raw/preallocated", func(b *testing.B) {
		f, err := os.Create(filepath.Join(b.TempDir(), "raw"))
		require.NoError(b, err)
		defer f.Close()
		data := make([]byte, 1000*1030)
		b.SetBytes(int64(len(data)))
		for at := int64(0); b.Loop(); at += int64(len(data)) {
			if at%(60*int64(len(data))) == 0 {
				require.NoError(b, f.Truncate(at+64<<20))
			}
			if _, err := f.WriteAt(data, at); err != nil {
				b.Fatal(err)
			}
			if err := rawSync(f); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("log", benchmarkLogBatches)
}

func benchmarkLogBatches(b *testing.B) {
	l := openBench(b, commitlog.Options{})
	batch := make([]record.Record, 1000)
	for i := range batch {
		batch[i].Value = make([]byte, 1024)
	}
	b.SetBytes(1000 * 1024)
	for b.Loop() {
		if _, err := l.Append(batch...); err != nil {
			b.Fatal(err)
		}
	}
}

// Sequential reads of 1 KiB records, batched and unbatched. The baseline reads and checksums the same bytes.
func BenchmarkScan(b *testing.B) {
	const records = 100_000
	for _, size := range []int{100, 1} {
		dir := filepath.Join(b.TempDir(), fmt.Sprint(size))
		l, err := commitlog.Open(dir, commitlog.Options{Sync: commitlog.SyncOS, SegmentBytes: 1 << 30})
		require.NoError(b, err)
		batch := make([]record.Record, size)
		for i := range batch {
			batch[i].Value = make([]byte, 1024)
		}
		for range records / len(batch) {
			_, err := l.Append(batch...)
			require.NoError(b, err)
		}
		b.Run(fmt.Sprintf("batch=%d/raw", size), func(b *testing.B) {
			b.SetBytes(l.Bytes())
			for b.Loop() {
				checksumSegments(b, dir, l.Bytes())
			}
		})
		b.Run(fmt.Sprintf("batch=%d/reader", size), func(b *testing.B) {
			b.SetBytes(l.Bytes())
			b.ReportAllocs()
			for b.Loop() {
				require.Equal(b, records*1024, scanValues(b, l))
			}
		})
		b.Run(fmt.Sprintf("batch=%d/records", size), func(b *testing.B) {
			b.SetBytes(l.Bytes())
			b.ReportAllocs()
			for b.Loop() {
				n := 0
				for rec, err := range l.Records(0) {
					if err != nil {
						b.Fatal(err)
					}
					n += len(rec.Value)
				}
				if n != records*1024 {
					b.Fatal(n)
				}
			}
		})
		require.NoError(b, l.Close())
	}
}

// scanValues decodes every record without copying it, and returns the total size of the values.
func scanValues(b *testing.B, l *commitlog.Log) (size int) {
	r, err := l.NewReader(0)
	require.NoError(b, err)

	var it record.Iterator
	for {
		frame, err := r.Next()
		if err != nil {
			require.Equal(b, io.EOF, err)
			return size
		}
		for it.Reset(frame); it.Next(); {
			size += len(it.Record().Value)
		}
	}
}

// checksumSegments reads and checksums a log's segments, the minimum work of any scan.
func checksumSegments(b *testing.B, dir string, size int64) {
	buf := make([]byte, 256<<10)
	sum := uint32(0)
	names, err := fs.Glob(os.DirFS(dir), "*.log")
	require.NoError(b, err)
	for _, name := range names {
		f, err := os.Open(filepath.Join(dir, name))
		require.NoError(b, err)
		for size > 0 {
			n, err := f.Read(buf[:min(size, int64(len(buf)))])
			if err == io.EOF {
				break
			}
			require.NoError(b, err)
			sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), buf[:n])
			size -= int64(n)
		}
		require.NoError(b, f.Close())
	}
}

// Measures reading one random record out of a million, against a single pread as the baseline. Unlike the baseline,
// the log also verifies the checksum of the record's batch.
func BenchmarkPointRead(b *testing.B) {
	const n = 1_000_000
	for _, size := range []int{1, 1000} {
		dir := filepath.Join(b.TempDir(), fmt.Sprint(size))
		l := createFilledLog(b, dir, n, size)
		if size == 1 {
			b.Run("raw", func(b *testing.B) {
				f, err := os.Open(filepath.Join(dir, commitlog.SegmentName(0)+".log"))
				require.NoError(b, err)
				defer f.Close()
				buf := make([]byte, 100)
				for i := int64(0); b.Loop(); i++ {
					if _, err := f.ReadAt(buf, i*7919%300_000*170); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		b.Run(fmt.Sprintf("log/batch=%d", size), func(b *testing.B) {
			b.ReportAllocs()
			for i := int64(0); b.Loop(); i++ {
				if _, err := l.Read(i * 7919 % n); err != nil {
					b.Fatal(err)
				}
			}
		})
		if size > 1 {
			b.Run(fmt.Sprintf("log/batch=%d/in order", size), func(b *testing.B) {
				for i := int64(0); b.Loop(); i++ {
					if _, err := l.Read(i % n); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		require.NoError(b, l.Close())
	}
}

// Measures how long Open takes after a clean shutdown and after a process kill. The baseline reads the whole log.
func BenchmarkReopen(b *testing.B) {
	for _, n := range []int{10_000, 1_000_000} {
		dir := filepath.Join(b.TempDir(), fmt.Sprint(n))
		open := createFilledLog(b, dir, n, 1)
		require.NoError(b, open.Sync())
		b.Run(fmt.Sprintf("raw/records=%d", n), func(b *testing.B) {
			for b.Loop() {
				checksumSegments(b, dir, open.Bytes())
			}
		})
		b.Run(fmt.Sprintf("killed/records=%d", n), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				b.StopTimer()
				copied := filepath.Join(b.TempDir(), fmt.Sprint(i))
				require.NoError(b, os.CopyFS(copied, os.DirFS(dir)))
				syscall.Sync() // flush the copied log files now, so that their writeback is not measured
				b.StartTimer()
				l, err := commitlog.Open(copied, commitlog.Options{})
				if err != nil {
					b.Fatal(err)
				}
				if l.EndOffset() != int64(n) || l.Recovery().Clean {
					b.Fatal(l.Recovery())
				}
				b.StopTimer()
				l.Close()
				require.NoError(b, os.RemoveAll(copied))
				b.StartTimer()
			}
		})
		require.NoError(b, open.Close())
		b.Run(fmt.Sprintf("clean/records=%d", n), func(b *testing.B) {
			for b.Loop() {
				l, err := commitlog.Open(dir, commitlog.Options{})
				if err != nil {
					b.Fatal(err)
				}
				if l.EndOffset() != int64(n) || !l.Recovery().Clean {
					b.Fatal(l.Recovery())
				}
				b.StopTimer()
				l.Close()
				b.StartTimer()
			}
		})
	}
}

// createFilledLog creates a log of n records in batches of the given size.
func createFilledLog(b *testing.B, dir string, n, size int) *commitlog.Log {
	l, err := commitlog.Open(dir, commitlog.Options{Sync: commitlog.SyncOS})
	require.NoError(b, err)
	batch := make([]record.Record, size)
	for i := range batch {
		batch[i].Value = payload
	}
	for range n / size {
		if _, err := l.Append(batch...); err != nil {
			b.Fatal(err)
		}
	}
	return l
}
