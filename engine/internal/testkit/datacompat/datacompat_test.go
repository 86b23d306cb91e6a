package datacompat_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/testkit/datacompat"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/service"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// golden is an unpacked test archive. It holds data directories that an earlier release wrote, and text files that
// list their expected contents.
type golden struct {
	dir     string
	written time.Time
	began   time.Time
}

// unpack extracts a golden archive into a temporary directory.
func unpack(t *testing.T, layout string) *golden {
	t.Helper()
	files, err := datacompat.ReadArchive("../../../../testdata/stored/" + layout + ".tgz")
	require.NoError(t, err)
	g := &golden{dir: t.TempDir(), began: time.Now()}
	require.NoError(t, datacompat.Extract(g.dir, files))
	for _, f := range files {
		if !f.Mode.IsDir() && f.Written.After(g.written) {
			g.written = f.Written
		}
	}
	return g
}

// now returns a fake current time: the time when the archived data was written, plus the time that the test has run.
func (g *golden) now() time.Time { return g.written.Add(time.Since(g.began)) }

func (g *golden) path(name string) string { return filepath.Join(g.dir, name) }

// requireDump compares a text dump of the stored data with a golden file. It retries until they match, because a
// broker needs time to start and find its peers.
func (g *golden) requireDump(t *testing.T, name string, dump func(io.Writer) error) {
	t.Helper()
	text, err := os.ReadFile(g.path(name + ".txt"))
	require.NoError(t, err)
	want := sortGroupLines(string(text))
	for until := time.Now().Add(15 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		var found strings.Builder
		err := dump(&found)
		if err == nil && found.String() == want {
			return
		}
		if time.Now().After(until) {
			require.NoError(t, err)
			require.Equal(t, want, found.String())
		}
	}
}

// sortGroupLines sorts the lines of a text dump that describe consumer groups, because earlier versions wrote them in
// arbitrary order.
func sortGroupLines(text string) string {
	lines := strings.SplitAfter(text, "\n")
	for from := 0; from < len(lines); from++ {
		to := from
		for to < len(lines) && strings.HasPrefix(lines[to], "group ") {
			to++
		}
		slices.Sort(lines[from:to])
		from = max(from, to)
	}
	return strings.Join(lines, "")
}

func (g *golden) logs(t *testing.T) {
	for i := range 3 {
		name := fmt.Sprint("log-", i)
		l, err := commitlog.Open(g.path(name), commitlog.Options{})
		require.NoError(t, err)
		g.requireDump(t, name, func(w io.Writer) error {
			return datacompat.Records(w, name, l.StartOffset(), l.EndOffset(), l.Records(l.StartOffset()))
		})
		assert.Equal(t, int32(3), l.LatestEpoch())
		require.NoError(t, l.Verify())
		require.NoError(t, l.Close())
	}
}

// runInVirtualTime runs f as a parallel subtest under testing/synctest.
func runInVirtualTime(t *testing.T, name string, f func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, f)
	})
}

// serve starts n brokers on an in-memory network. The test must run in virtual time.
func (g *golden) serve(t *testing.T, name string, n int, configure func(*server.Config)) (*servertest.Network, *client.Client) {
	t.Helper()
	w, err := servertest.StartInMemory(g.path(name), n, func(c *server.Config) {
		c.Now = g.now
		configure(c)
	})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, w.Close()) })
	c, err := client.New(client.Options{Brokers: w.Addresses(), Dial: w.Dial})
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return w, c
}

// openTransactions formats the ongoing transactions that a broker coordinates.
func openTransactions(s *service.Service) string {
	found := make(chan string, 1)
	s.Coordinator().Transactions(func(all map[string]transaction.Transaction, err error) {
		if err != nil {
			found <- err.Error()
			return
		}
		for id, t := range all {
			if t.State != transaction.Ongoing {
				delete(all, id)
			}
		}
		found <- datacompat.Transactions(all)
	})
	return <-found
}

// Data directories in version 2 of the on-disk layout load without data loss. Ongoing transactions survive until they
// time out.
func TestLayout2(t *testing.T) {
	t.Parallel()
	t.Run("logs", unpack(t, "LAYOUT-2").logs)
	runInVirtualTime(t, "embedded", func(t *testing.T) {
		g := unpack(t, "LAYOUT-2")
		e, err := engine.Open(g.path("embedded"), engine.Options{Now: g.now})
		require.NoError(t, err)
		g.requireDump(t, "embedded", func(w io.Writer) error { return datacompat.Log(t.Context(), w, e.Client) })
		require.NoError(t, e.Close())
	})
	for name, brokers := range map[string]int{"broker": 1, "cluster": 3} {
		runInVirtualTime(t, name, func(t *testing.T) {
			g := unpack(t, "LAYOUT-2")
			w, c := g.serve(t, name, brokers, func(*server.Config) {})
			g.requireDump(t, name, func(out io.Writer) error {
				datacompat.Broker(out, w.Server(1).Service())
				return datacompat.Log(t.Context(), out, c.Stream())
			})
			open := func() (all string) {
				for id := range brokers {
					all += openTransactions(w.Server(wire.BrokerID(id + 1)).Service())
				}
				return all
			}
			assert.Eventually(t, func() bool { return strings.Contains(open(), "transaction undecided of") }, 15*time.Second, 20*time.Millisecond)
			note := make(chan string, 1)
			ask := func() bool {
				for id := range brokers {
					w.Server(wire.BrokerID(id+1)).Service().Coordinator().CommittedWithMetadata("kafka-readers", func(
						all map[service.Partition]coordinator.OffsetAndMetadata, err error,
					) {
						note <- all[service.Partition{Topic: "flights", ID: 1}].Note.Metadata
					})
					if <-note == "from the night shift" {
						return true
					}
				}
				return false
			}
			assert.True(t, ask(), "offset commit metadata is preserved")
		})
	}
	runInVirtualTime(t, "later", func(t *testing.T) {
		g := unpack(t, "LAYOUT-2")
		_, c := g.serve(t, "broker", 1, func(c *server.Config) {
			c.Now = func() time.Time { return g.now().Add(time.Hour) }
			c.MaintainEvery = 50 * time.Millisecond
		})
		awaitTransactionTimeout(t, c.Stream())
	})
}

// awaitTransactionTimeout waits until the abandoned transaction is aborted and the record after it becomes readable.
func awaitTransactionTimeout(t *testing.T, c *stream.Client) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	f, err := c.Topic(ctx, "flights")
	require.NoError(t, err)
	for ctx.Err() == nil {
		for p := range f.Partitions() {
			for r, err := range f.Records(ctx, p, 7) {
				require.NoError(t, err)
				require.NotEqual(t, "of a transaction that is undecided", string(r.Value))
				if string(r.Value) == "behind a transaction that is undecided" {
					return
				}
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("an expired transaction still blocks readers")
}

// Data directories in layout version 1 are migrated without loss, and can be reopened afterwards.
func TestLayout1(t *testing.T) {
	t.Parallel()
	g := unpack(t, "LAYOUT-1")
	t.Run("logs", g.logs)
	t.Run("embedded", func(t *testing.T) {
		t.Parallel()
		for range 2 {
			e, err := engine.Open(g.path("embedded"), engine.Options{})
			require.NoError(t, err)
			g.requireDump(t, "embedded", func(w io.Writer) error { return datacompat.Log(t.Context(), w, e.Client) })
			require.NoError(t, e.Close())
			g.checkPrivate(t, "embedded")
		}
		for _, name := range []string{"offsets", "groups", "topics/flights/topic.meta"} {
			assert.NoFileExists(t, g.path("embedded/"+name))
			assert.NoDirExists(t, g.path("embedded/"+name))
		}
	})
	for _, x := range []struct {
		name, controller string
		brokers          int
	}{{"broker", "", 1}, {"cluster", "first-alive", 3}, {"manual", "manual", 3}, {"cluster", "quorum", 3}, {"manual", "quorum", 3}} {
		runInVirtualTime(t, x.name+" "+x.controller, func(t *testing.T) {
			g := unpack(t, "LAYOUT-1")
			if x.brokers == 1 {
				require.NoError(t, os.Mkdir(g.path("alone"), 0o700))
				require.NoError(t, os.Rename(g.path(x.name), g.path("alone/broker-1")))
				require.NoError(t, os.Rename(g.path("alone"), g.path(x.name)))
			}
			for range 2 { // open twice: first to migrate the directory, then to read it in the new format
				w, c := g.serve(t, x.name, x.brokers, func(cfg *server.Config) { cfg.Controller = x.controller })
				g.requireDump(t, x.name, func(out io.Writer) error { return datacompat.Log(t.Context(), out, c.Stream()) })
				require.NoError(t, w.Close())
				g.checkPrivate(t, x.name)
			}
		})
	}
}

// A broker can serve a data directory that an earlier release wrote while running as an embedded library.
func TestABrokerServesAnEmbeddedLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := unpack(t, "LAYOUT-1")
		require.NoError(t, os.Mkdir(g.path("alone"), 0o700))
		require.NoError(t, os.Rename(g.path("embedded"), g.path("alone/broker-1")))
		_, c := g.serve(t, "alone", 1, func(*server.Config) {})
		require.NoError(t, os.Rename(g.path("embedded.txt"), g.path("alone.txt")))
		g.requireDump(t, "alone", func(out io.Writer) error { return datacompat.Log(t.Context(), out, c.Stream()) })
	})
}

// checkPrivate checks that a directory's contents have no group or other permissions.
func (g *golden) checkPrivate(t *testing.T, name string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(g.path(name), func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == g.path(name) || filepath.Dir(file) == g.path(name) {
			return err
		}
		info, err := entry.Info()
		assert.Zero(t, info.Mode().Perm()&0o077, file)
		return err
	}))
}

// An in-process cluster opens a data directory that was written in layout version 1.
func TestLayout1LocalCluster(t *testing.T) {
	t.Parallel()
	g := unpack(t, "LAYOUT-1")
	for range 2 {
		c, err := cluster.Open(g.path("local"), cluster.Options{})
		require.NoError(t, err)
		for id := range cluster.BrokerID(3) {
			require.NoError(t, c.Start(id+1))
		}
		g.requireDump(t, "local", func(w io.Writer) error {
			var problems []error
			for p := range 2 {
				id := cluster.Partition{Topic: "flights", ID: p}
				s, err := c.Status(id)
				problems = append(problems, err, datacompat.Records(w, fmt.Sprint("flights/", p), 0, s.HighWatermark, c.Records(id, 0)))
			}
			return errors.Join(problems...)
		})
		require.NoError(t, c.Close())
	}
}

// Data written by release 1.1 opens without loss, accepts a write, and opens again.
func TestRelease11(t *testing.T) {
	t.Parallel()
	runInVirtualTime(t, "embedded", func(t *testing.T) {
		g := unpack(t, "RELEASE-1.1")
		for run := range 2 {
			e, err := engine.Open(g.path("embedded"), engine.Options{Now: g.now})
			require.NoError(t, err)
			checkRelease11(t, e.Client, run, "readers")
			require.NoError(t, e.Close())
		}
	})
	for _, name := range []string{"broker", "killed"} {
		runInVirtualTime(t, name, func(t *testing.T) {
			g := unpack(t, "RELEASE-1.1")
			require.NoError(t, os.Mkdir(g.path("alone"), 0o700))
			require.NoError(t, os.Rename(g.path(name), g.path("alone/broker-1")))
			for run := range 2 {
				w, c := g.serve(t, "alone", 1, func(*server.Config) {})
				checkRelease11(t, c.Stream(), run, "readers", "readers848")
				var state strings.Builder
				datacompat.Broker(&state, w.Server(1).Service())
				require.NoError(t, datacompat.Log(t.Context(), &state, c.Stream()))
				for _, want := range []string{`user alice \[SCRAM`, `quota .*1\.?048576`, `topic tx .*flush.messages=100\b`} {
					assert.Regexp(t, want, state.String())
				}
				require.NoError(t, w.Close())
			}
		})
	}
}

// checkRelease11 checks the topics and groups in data written by Logbook 1.1. It also appends a record, so that a
// second call can check that new writes survive a restart.
func checkRelease11(t *testing.T, c *stream.Client, run int, caughtUpGroups ...string) {
	t.Helper()
	ctx := t.Context()
	open := func(name string, partitions int) *stream.TopicHandle {
		topic, err := c.Topic(ctx, name)
		require.NoError(t, err)
		require.Equal(t, partitions, topic.Partitions(), name)
		return topic
	}
	read := func(topic *stream.TopicHandle, partition int) (records []record.Record) {
		for r, err := range topic.Records(ctx, partition, 0) {
			require.NoError(t, err)
			records = append(records, r)
		}
		return records
	}
	flights, latest, tx := open("flights", 3), open("latest", 1), open("tx", 1)
	assert.Equal(t, "4000", flights.Settings()["segment.bytes"])
	assert.Equal(t, "compact", latest.Settings()["cleanup.policy"])

	ends := map[stream.Partition]int64{}
	for p := range 3 {
		records := read(flights, p)
		require.Len(t, records, 100)
		for offset, r := range records {
			i := int64(3*offset + p)
			assert.Equal(t, fmt.Sprintf("%d k%d v%d", offset, i, i), fmt.Sprintf("%d %s %s", r.Offset, r.Key, r.Value))
			assert.Equal(t, 1790000000000+i, r.Timestamp.UnixMilli())
			assert.Equal(t, []record.Header{{Key: "n", Value: fmt.Append(nil, i)}}, r.Headers)
		}
		ends[stream.Partition{Topic: "flights", ID: p}] = 100
	}

	table, want := map[string]string{}, map[string]string{}
	for _, r := range read(latest, 0) {
		table[string(r.Key)] = fmt.Sprintf("%d %s", r.Offset, r.Value)
		if r.Value == nil {
			delete(table, string(r.Key))
		}
	}
	for i := 190; i < 200; i++ {
		want[fmt.Sprint("k", i%10)] = fmt.Sprintf("%d v%d", i, i)
	}
	assert.Equal(t, want, table)

	var committed []string
	for _, r := range read(tx, 0) {
		committed = append(committed, fmt.Sprintf("%d %s", r.Offset, r.Value))
	}
	assert.Equal(t, []string{"6 committed0", "7 committed1", "8 committed2", "9 committed3", "10 committed4", "12 new"}[:5+run], committed)

	groups := map[string]map[stream.Partition]int64{"copier": {{Topic: "flights", ID: 1}: 40}}
	for _, name := range caughtUpGroups {
		groups[name] = ends
	}
	for name, want := range groups {
		got, err := c.Transport().Committed(ctx, name)
		require.NoError(t, err)
		assert.Equal(t, want, got, name)
	}
	_, err := tx.Append(ctx, record.Record{Value: []byte("new")})
	require.NoError(t, err)
}
