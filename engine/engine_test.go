package engine_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/consumer"
	"logbook/engine/group"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/vfs"
	"logbook/internal/testcache"
)

// Open must not create an empty log inside another system's data directory.
func TestOpenRejectsForeignDirectories(t *testing.T) {
	for want, files := range map[string][]string{
		"import pystream":    {"events/topic.meta", "events/partition-000000/log.bin"},
		"import kafka-lite":  {"events/0/00000000000000000000.log"},
		"--kafka-properties": {"meta.properties", "events-0/00000000000000000000.log"},
		"system (PyStream)":  {"cluster.meta", "broker-000001/topics/events/partition-000000/log.bin"},
		"":                   {"notes.txt", "0/photo.jpg", "topics.txt"},
	} {
		dir := t.TempDir()
		for _, f := range files {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, f)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, f), nil, 0o600))
		}
		before, err := os.ReadDir(dir)
		require.NoError(t, err)
		e, err := engine.Open(dir, engine.Options{})
		if want == "" {
			require.NoError(t, err)
			require.NoError(t, e.Close())
			continue
		}
		require.ErrorContains(t, err, want)
		after, err := os.ReadDir(dir)
		require.NoError(t, err)
		assert.Len(t, after, len(before), want)
	}
}

func openMem(t testing.TB, disk *vfs.Mem) *engine.Engine {
	t.Helper()
	e, err := engine.Open("data", engine.Options{FS: disk, Log: commitlog.Options{SegmentBytes: 1 << 20}})
	require.NoError(t, err)
	return e
}

func fillTopic(t testing.TB, e *engine.Engine, name string, n int) {
	t.Helper()
	p, err := e.Producer(t.Context(), name, stream.ProducerOptions{})
	require.NoError(t, err)
	for i := range n {
		_, err := p.Send(t.Context(), record.Record{Value: fmt.Appendf(nil, "%d", i)})
		require.NoError(t, err)
	}
	require.NoError(t, p.Close())
}

func TestStateSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	e, err := engine.Open(dir, engine.Options{})
	require.NoError(t, err)
	_, err = e.CreateTopic(t.Context(), "flights", 2, topic.SHA256)
	require.NoError(t, err)
	_, err = e.CreateTopic(t.Context(), "flights", 2, nil)
	var exists *topic.ExistsError
	require.ErrorAs(t, err, &exists)
	_, err = e.CreateTopic(t.Context(), "quakes", 1, nil)
	require.NoError(t, err)
	fillTopic(t, e, "flights", 10)
	c, err := e.Consumer(t.Context(), stream.ConsumerOptions{ID: "worker", Topic: "flights"})
	require.NoError(t, err)
	records, err := c.Fetch(t.Context(), 3)
	require.NoError(t, err)
	require.Len(t, records, 3)
	require.NoError(t, c.Commit(t.Context()))
	_, err = engine.Open(dir, engine.Options{})
	var locked *commitlog.LockedError
	require.ErrorAs(t, err, &locked)
	require.NoError(t, e.Close())
	require.ErrorIs(t, e.Close(), engine.ErrClosed)
	_, err = e.Topic(t.Context(), "flights")
	require.ErrorIs(t, err, engine.ErrClosed)

	e, err = engine.Open(dir, engine.Options{})
	require.NoError(t, err)
	names, err := e.Topics(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []string{"flights", "quakes"}, names)
	tp, err := e.Topic(t.Context(), "flights")
	require.NoError(t, err)
	assert.Equal(t, topic.SHA256, tp.Partitioner())
	offset, ok, err := e.Committed(t.Context(), "worker", "flights", 0)
	require.NoError(t, err)
	assert.True(t, ok)
	assert.Equal(t, int64(3), offset)
	_, err = e.Topic(t.Context(), "nothing")
	var unknown *topic.UnknownError
	require.ErrorAs(t, err, &unknown)
	require.NoError(t, e.Close())
}

// fetchSorted fetches n records and returns their values, sorted.
func fetchSorted(t testing.TB, m *stream.Member, n int) []string {
	t.Helper()
	var out []string
	for len(out) < n {
		records, err := m.Fetch(t.Context(), n-len(out))
		require.NoError(t, err)
		for _, r := range records {
			out = append(out, string(r.Value))
		}
	}
	slices.Sort(out)
	return out
}

func TestGroupRebalancesOnJoinAndLeave(t *testing.T) {
	for _, assignor := range []group.Assignor{group.RoundRobin, group.CooperativeSticky} {
		synctest.Test(t, func(t *testing.T) {
			e := openMem(t, vfs.NewMem())
			_, err := e.CreateTopic(t.Context(), "flights", 4, nil)
			require.NoError(t, err)
			opt := stream.MemberOptions{Topics: []string{"flights"}, Assignor: assignor.Name(), SessionTimeout: 9 * time.Second}
			a, err := e.JoinGroup(t.Context(), "workers", opt)
			require.NoError(t, err)
			assert.Len(t, a.Assignment(), 4)
			b, err := e.JoinGroup(t.Context(), "workers", opt)
			require.NoError(t, err)
			synctest.Sleep(20 * time.Second) // virtual time for heartbeats and the rebalance
			assert.Len(t, a.Assignment(), 2)
			assert.Len(t, b.Assignment(), 2)
			assert.Equal(t, a.Generation(), b.Generation())

			fillTopic(t, e, "flights", 8)
			got := append(fetchSorted(t, a, 4), fetchSorted(t, b, 4)...)
			slices.Sort(got)
			assert.Equal(t, []string{"0", "1", "2", "3", "4", "5", "6", "7"}, got)
			require.NoError(t, a.Commit(t.Context()))
			require.NoError(t, b.Close(), "b leaves without committing")
			synctest.Sleep(20 * time.Second)
			assert.Len(t, a.Assignment(), 4)
			assert.Len(t, fetchSorted(t, a, 4), 4, "b's uncommitted records are redelivered")
			require.NoError(t, e.Close())
		})
	}
}

func TestStaleMemberCannotCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openMem(t, vfs.NewMem())
		_, err := e.CreateTopic(t.Context(), "flights", 2, nil)
		require.NoError(t, err)
		fillTopic(t, e, "flights", 4)
		opt := stream.MemberOptions{Topics: []string{"flights"}, SessionTimeout: 9 * time.Second, Instance: "box"}
		a, err := e.JoinGroup(t.Context(), "workers", opt)
		require.NoError(t, err)
		_, err = a.Fetch(t.Context(), 4)
		require.NoError(t, err)
		b, err := e.JoinGroup(t.Context(), "workers", opt) // reusing the instance ID fences the first member
		require.NoError(t, err)
		assert.Len(t, b.Assignment(), 2)
		require.ErrorIs(t, a.Commit(t.Context()), group.ErrFencedInstance)
		_, ok, err := e.Committed(t.Context(), "workers", "flights", 0)
		require.NoError(t, err)
		assert.False(t, ok)
		time.Sleep(10 * time.Second)
		_, err = a.Fetch(t.Context(), 1)
		require.ErrorIs(t, err, group.ErrFencedInstance, "the heartbeat detected the fencing")
		require.NoError(t, a.Close())
		require.NoError(t, b.Commit(t.Context()))
		require.NoError(t, e.Close())
	})
}

// Groups keep their generation and offsets across a crash. Members of the crashed process are removed on open.
func TestGroupSurvivesAKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		e := openMem(t, disk)
		_, err := e.CreateTopic(t.Context(), "flights", 2, nil)
		require.NoError(t, err)
		fillTopic(t, e, "flights", 6)
		opt := stream.MemberOptions{Topics: []string{"flights"}, SessionTimeout: 9 * time.Second}
		a, err := e.JoinGroup(t.Context(), "workers", opt)
		require.NoError(t, err)
		assert.Len(t, fetchSorted(t, a, 4), 4)
		require.NoError(t, a.Commit(t.Context()))
		generation := a.Generation()
		killed := disk.Kill()
		require.NoError(t, e.Close())

		e = openMem(t, killed)
		began := time.Now()
		b, err := e.JoinGroup(t.Context(), "workers", opt)
		require.NoError(t, err)
		assert.InDelta(t, 0, time.Since(began).Seconds(), 0.1, "b does not wait for a's session")
		assert.Equal(t, generation+2, b.Generation(), "a has left, and b has joined")
		assert.Len(t, fetchSorted(t, b, 2), 2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err = b.Fetch(ctx, 1)
		require.ErrorIs(t, err, context.DeadlineExceeded, "committed records are not redelivered")
		require.NoError(t, e.Close())
	})
}

func TestGroupMisuse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openMem(t, vfs.NewMem())
		_, err := e.CreateTopic(t.Context(), "flights", 1, nil)
		require.NoError(t, err)
		_, err = e.JoinGroup(t.Context(), "workers", stream.MemberOptions{})
		require.Error(t, err)
		_, err = e.JoinGroup(t.Context(), "a\nb", stream.MemberOptions{Topics: []string{"flights"}})
		var ne *topic.NameError
		require.ErrorAs(t, err, &ne)
		_, err = e.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"nothing"}})
		var unknown *topic.UnknownError
		require.ErrorAs(t, err, &unknown)
		m, err := e.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"flights"}})
		require.NoError(t, err)
		_, err = e.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"flights"}, Assignor: group.Range.Name()})
		var mismatch *group.AssignorMismatchError
		require.ErrorAs(t, err, &mismatch)
		require.NoError(t, m.Close())
		require.ErrorIs(t, m.Close(), engine.ErrClosed)
		_, err = m.Fetch(t.Context(), 1)
		require.ErrorIs(t, err, engine.ErrClosed)
		require.ErrorIs(t, m.Commit(t.Context()), engine.ErrClosed)
		require.NoError(t, e.Close())
		_, err = e.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"flights"}})
		require.ErrorIs(t, err, engine.ErrClosed)
	})
}

// Closing releases everything: members, lingering batches, waiting fetches, goroutines.
func TestCloseLeavesNoGoroutine(t *testing.T) {
	before := runtime.NumGoroutine()
	synctest.Test(t, func(t *testing.T) { // synctest fails if a goroutine leaks
		e := openMem(t, vfs.NewMem())
		_, err := e.CreateTopic(t.Context(), "flights", 3, nil)
		require.NoError(t, err)
		p, err := e.Producer(t.Context(), "flights", stream.ProducerOptions{Linger: time.Hour})
		require.NoError(t, err)
		pending, err := p.SendAsync(t.Context(), record.Record{Value: []byte("lingers")})
		require.NoError(t, err)
		var wg sync.WaitGroup
		for range 3 {
			wg.Go(func() {
				m, err := e.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"flights"}})
				if err != nil {
					assert.ErrorIs(t, err, engine.ErrClosed)
					return
				}
				for err == nil {
					_, err = m.Fetch(t.Context(), 1)
				}
				if !errors.Is(err, engine.ErrClosed) {
					assert.NoError(t, err)
				}
			})
		}
		time.Sleep(time.Minute)
		require.NoError(t, e.Close())
		wg.Wait()
		_, err = pending.Wait(t.Context())
		require.NoError(t, err, "Close flushed the lingering record")
	})
	assert.LessOrEqual(t, runtime.NumGoroutine(), before+1)
}

func TestGroupCommitsFollowThePosition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openMem(t, vfs.NewMem())
		_, err := e.CreateTopic(t.Context(), "flights", 1, nil)
		require.NoError(t, err)
		fillTopic(t, e, "flights", 5)
		m, err := e.JoinGroup(t.Context(), "workers", stream.MemberOptions{Topics: []string{"flights"}})
		require.NoError(t, err)
		for _, want := range []int64{2, 5} {
			fetchSorted(t, m, int(want)-int(max(0, committedOffset(t, e))))
			require.NoError(t, m.Commit(t.Context()))
			assert.Equal(t, want, committedOffset(t, e))
		}
		require.NoError(t, m.Commit(t.Context()), "repeating a commit is allowed")
		require.NoError(t, e.Close())
	})
}

func committedOffset(t testing.TB, e *engine.Engine) int64 {
	t.Helper()
	offset, ok, err := e.Committed(t.Context(), "workers", "flights", 0)
	require.NoError(t, err)
	if !ok {
		return -1
	}
	return offset
}

func TestLayoutOnDisk(t *testing.T) {
	disk := vfs.NewMem()
	e := openMem(t, disk)
	_, err := e.CreateTopic(t.Context(), "flights", 1, nil)
	require.NoError(t, err)
	require.NoError(t, e.SetOffsets(t.Context(), "workers", map[stream.Partition]int64{{Topic: "flights"}: 0}))
	require.NoError(t, e.Close())
	files := strings.Join(disk.Files("data"), "\n")
	for _, want := range []string{
		"data/__cluster_metadata/log.meta", "data/topics/flights/partition-000000/log.meta",
		"data/topics/__groups/partition-000000/log.meta", "data/high-watermarks",
	} {
		assert.Contains(t, files, want)
	}
}

// If the metadata log is lost, Open fails instead of hiding the topics that are on disk.
func TestMissingMetadataLogIsReported(t *testing.T) {
	disk := vfs.NewMem()
	e := openMem(t, disk)
	_, err := e.CreateTopic(t.Context(), "flights", 1, nil)
	require.NoError(t, err)
	require.NoError(t, e.Close())
	for _, f := range disk.Files("data/__cluster_metadata") {
		require.NoError(t, disk.Remove(f))
	}
	before := disk.Files("data")
	_, err = engine.Open("data", engine.Options{FS: disk})
	var undecided *service.UndecidedDataError
	require.ErrorAs(t, err, &undecided)
	assert.Equal(t, []string{"flights"}, undecided.Topics)
	assert.ErrorContains(t, err, "move the whole data directory aside")
	assert.Subset(t, disk.Files("data"), before)

	// Open also rejects Logbook's oldest on-disk layout, which has topic directories but no metadata log.
	disk = vfs.NewMem()
	require.NoError(t, disk.MkdirAll("data/topics/flights/partition-000000"))
	_, err = engine.Open("data", engine.Options{FS: disk})
	require.ErrorAs(t, err, &undecided)
	assert.Empty(t, disk.Files("data"), "Open created no files")
}

// Listing groups right after Open waits for the coordinator to load.
func TestGroupsAreListedAfterOpening(t *testing.T) {
	dir := t.TempDir()
	for i := range 20 {
		e, err := engine.Open(dir, engine.Options{})
		require.NoError(t, err)
		if i == 0 {
			_, err := e.CreateTopic(t.Context(), "flights", 1, nil)
			require.NoError(t, err)
			require.NoError(t, e.SetOffsets(t.Context(), "dashboards", map[stream.Partition]int64{{Topic: "flights"}: 0}))
		}
		names, err := e.Groups(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{"dashboards"}, names)
		require.NoError(t, e.Close())
	}
}

// If the disk is full at startup, creating a topic fails with the disk error, not with a misleading error about
// missing brokers.
func TestFullDiskAtStartup(t *testing.T) {
	disk := vfs.NewMem()
	disk.Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && strings.Contains(op.Name, "__cluster_metadata") && strings.HasSuffix(op.Name, ".log") {
			return errors.New("no space left")
		}
		return nil
	})
	e, err := engine.Open("data", engine.Options{FS: disk})
	require.NoError(t, err)
	defer e.Close()
	_, err = e.Create(t.Context(), stream.Topic{Name: "t", Partitions: 1, Replication: 1})
	assert.ErrorContains(t, err, "no space left")
}

func TestTimeoutReportsTheDiskError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		e, err := engine.Open("data", engine.Options{FS: disk})
		require.NoError(t, err)
		disk.Inject(func(op vfs.Op) error {
			if strings.Contains(op.Name, "flights") {
				return syscall.EDQUOT
			}
			return nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err = e.CreateTopic(ctx, "flights", 100, nil)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, syscall.EDQUOT.Error())
		assert.Less(t, len(err.Error()), 600, "the cause is not repeated for each partition")
		disk.Inject(nil)
		require.NoError(t, e.Close())
	})
}

// Invalid log options are rejected before any file is created.
func TestInvalidLogOptions(t *testing.T) {
	for want, log := range map[string]commitlog.Options{
		"Options.MaxBatchBytes is -1": {MaxBatchBytes: -1}, "Options.SegmentBytes is -2": {SegmentBytes: -2}, "unknown sync policy 9": {Sync: 9},
	} {
		disk := vfs.NewMem()
		_, err := engine.Open("data", engine.Options{FS: disk, Log: log})
		require.ErrorContains(t, err, want)
		_, err = disk.ReadDir("data")
		require.Error(t, err, "the directory was not created")
	}
}

// A group's lag is known as soon as Open or AlterTopic returns, even if the disk is slow.
func TestLagIsKnownImmediately(t *testing.T) {
	disk := vfs.NewMem()
	e := openMem(t, disk)
	_, err := e.CreateTopic(t.Context(), "flights", 1, nil)
	require.NoError(t, err)
	fillTopic(t, e, "flights", 3)
	require.NoError(t, e.SetOffsets(t.Context(), "dashboards", map[stream.Partition]int64{{Topic: "flights"}: 1}))
	require.NoError(t, e.Close())

	disk.Inject(func(op vfs.Op) error {
		if strings.Contains(op.Name, "flights") {
			time.Sleep(time.Millisecond)
		}
		return nil
	})
	e = openMem(t, disk)
	defer e.Close()
	for i, want := range [][]int64{{2}, {2, 0}} {
		require.NoError(t, e.AlterTopic(t.Context(), "flights", stream.TopicChange{Partitions: i + 1}))
		g, err := e.DescribeGroup(t.Context(), "dashboards")
		require.NoError(t, err)
		var lags []int64
		for _, o := range slices.Concat(g.Offsets, g.Uncommitted) {
			lags = append(lags, o.Lag)
		}
		assert.Equal(t, want, lags)
	}
}

// unreadableTopic is a file system that denies access to the files of the topic "broken".
type unreadableTopic struct{ vfs.FS }

func (u unreadableTopic) Open(name string) (vfs.File, error) {
	if strings.Contains(name, "broken") {
		return nil, syscall.EACCES
	}
	return u.FS.Open(name)
}

func TestOpenDoesNotWaitForUnreadablePartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		e, err := engine.Open("data", engine.Options{FS: disk})
		require.NoError(t, err)
		_, err = e.CreateTopic(t.Context(), "broken", 1, nil)
		require.NoError(t, err)
		require.NoError(t, e.Close())

		start := time.Now()
		e, err = engine.Open("data", engine.Options{FS: unreadableTopic{disk}})
		require.NoError(t, err)
		defer e.Close()
		assert.Less(t, time.Since(start), time.Second)
		assert.ErrorIs(t, e.Maintain(), syscall.EACCES)
	})
}

// A program that imports only this package reads every codec that a broker or a copy may have stored. The test binary
// links the codecs anyway, so this checks the package's own dependencies.
func TestEngineLinksEveryCodec(t *testing.T) {
	testcache.DependOnPackages("./engine")
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	require.NoError(t, err)
	assert.Contains(t, strings.Fields(string(out)), "logbook/engine/record/compression")
}

func TestOpenDirectoriesIgnoreChdir(t *testing.T) {
	home, elsewhere := t.TempDir(), t.TempDir()
	t.Chdir(home)
	e, err := engine.Open("engine", engine.Options{})
	require.NoError(t, err)
	l, err := commitlog.Open("log", commitlog.Options{SegmentBytes: 1 << 10})
	require.NoError(t, err)
	c, err := cluster.Open("cluster", cluster.Options{})
	require.NoError(t, err)
	store := consumer.NewFileStore(nil, "offsets")

	t.Chdir(elsewhere)
	large := record.Record{Value: make([]byte, 1<<10)}
	flights, err := e.CreateTopic(t.Context(), "flights", 3, nil)
	require.NoError(t, err)
	for range 3 {
		_, err = flights.Append(t.Context(), large)
		require.NoError(t, err)
		_, err = l.Append(large)
		require.NoError(t, err)
	}
	require.NoError(t, c.Start(1))
	require.NoError(t, c.CreateTopic("flights", 1, 1))
	require.NoError(t, store.Commit(consumer.OffsetKey{Consumer: "c", Topic: "flights"}, 1))
	require.NoError(t, errors.Join(e.Close(), l.Close(), c.Close()))

	strays, err := os.ReadDir(elsewhere)
	require.NoError(t, err)
	assert.Empty(t, strays)
	assert.DirExists(t, filepath.Join(home, "engine", "topics", "flights"))
	assert.Equal(t, "log", l.Dir())
}

func TestTransactionsUseTheEnginesClock(t *testing.T) {
	ctx := t.Context()
	now := time.UnixMilli(1_700_000_000_000)
	e, err := engine.Open("data", engine.Options{FS: vfs.NewMem(), Now: func() time.Time { return now }})
	require.NoError(t, err)
	defer e.Close()
	_, err = e.CreateTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)

	p, err := e.TransactionalProducer(ctx, "p", stream.TransactionOptions{})
	require.NoError(t, err)
	require.NoError(t, p.Transact(ctx, func(tx *stream.Transaction) error {
		return tx.Append(ctx, "flights", record.Record{})
	}))

	c, err := e.Consumer(ctx, stream.ConsumerOptions{ID: "c", Topic: "flights"})
	require.NoError(t, err)
	records, err := c.FetchWait(ctx, 1)
	require.NoError(t, err)
	assert.Equal(t, now, records[0].Timestamp)
}
