package datacompat_test

import (
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/internal/testkit/datacompat"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/stream"
)

// Data written by release 1.2 opens without loss, accepts writes, and opens again.
func TestRelease12(t *testing.T) {
	t.Parallel()
	testRelease(t, "RELEASE-1.2", func(*testing.T, string, *stream.Client) {})
}

// testRelease opens each data directory of an archive from release 1.2 or later twice. checkMore checks what the release
// added to the directory with the given name.
func testRelease(t *testing.T, archive string, checkMore func(t *testing.T, name string, c *stream.Client)) {
	runInVirtualTime(t, "embedded", func(t *testing.T) {
		g := unpack(t, archive)
		for run := range 2 {
			e, err := engine.Open(g.path("embedded"), engine.Options{Now: g.now})
			require.NoError(t, err)
			checkRelease12(t, e.Client, run, "readers")
			checkMore(t, "embedded", e.Client)
			require.NoError(t, e.Close())
		}
	})
	for name, dirs := range map[string][]string{"broker": {"broker"}, "killed": {"killed"}, "cluster": {"cluster/1", "cluster/2", "cluster/3"}} {
		runInVirtualTime(t, name, func(t *testing.T) {
			g := unpack(t, archive)
			require.NoError(t, os.Mkdir(g.path("served"), 0o700))
			for i, dir := range dirs {
				require.NoError(t, os.Rename(g.path(dir), g.path(fmt.Sprint("served/broker-", i+1))))
			}
			for run := range 2 {
				w, _ := g.serve(t, "served", len(dirs), func(c *server.Config) { c.Authenticate, c.SuperUsers = true, []string{"alice"} })
				login := func(user, password string) *stream.Client {
					c, err := client.New(client.Options{Brokers: w.Addresses(), Dial: w.Dial, User: user, Token: password})
					require.NoError(t, err)
					t.Cleanup(func() { c.Close() })
					return c.Stream()
				}
				const password = "a password for golden data"
				alice, bob := login("alice", password), login("bob", password)
				if name == "cluster" {
					checkRelease12(t, alice, run, "readers")
				} else {
					checkRelease12(t, alice, run, "readers", "readers848")
					assert.Len(t, readTopic(t, alice, "wide"), 40, "records written through the journal")
				}
				checkMore(t, name, alice)

				assert.Len(t, readTopic(t, bob, "flights"), 300)
				_, err := bob.Transport().Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: "tx"}})
				assert.Equal(t, failure.Unauthorized, codeOf(t, err), "an ACL denies tx to bob")
				_, err = login("alice", "another password").Topics(t.Context())
				assert.Equal(t, failure.Unauthorized, codeOf(t, err))
				var state strings.Builder
				datacompat.Broker(&state, w.Server(1).Service())
				assert.Regexp(t, `quota .*1\.?048576`, state.String())
				require.NoError(t, w.Close())
			}
		})
	}
}

// checkRelease12 checks the topics that release 1.1's archive also has, and those that cover what 1.2 added. It
// appends records, which a second call expects to find.
func checkRelease12(t *testing.T, c *stream.Client, run int, caughtUpGroups ...string) {
	t.Helper()
	checkRelease11(t, c, run, caughtUpGroups...)

	assert.Equal(t, []string{"0/0 e0", "0/2 e1", "0/4 e2", "0/6 e3", "0/8 e4"}, withoutKeys(readTopic(t, c, "epochs")), "a producer epoch per transaction")
	var history []string
	for i := range 20 {
		history = append(history, fmt.Sprintf("0/%d h%d", i, i))
	}
	assert.Equal(t, history, withoutKeys(readTopic(t, c, "history")), "a topic that once deferred fsync")

	table := map[string]string{}
	for _, r := range readTopic(t, c, "purged") {
		table[string(r.Key)] = fmt.Sprintf("%d %s", r.Offset, r.Value)
		if r.Value == nil {
			delete(table, string(r.Key))
		}
	}
	assert.Equal(t, map[string]string{"kept": "6 v3", "k0": "112 v55", "k1": "114 v56", "k2": "116 v57", "k3": "118 v58", "k4": "120 v59"}, table,
		"compacted transactions")

	crc, err := c.Topic(t.Context(), "crc")
	require.NoError(t, err)
	var want, got []string
	for i := range 20 {
		key := fmt.Append(nil, "k", i)
		if run == 0 {
			_, err := crc.Append(t.Context(), record.Record{Key: key, Value: []byte("new")})
			require.NoError(t, err)
		}
		for _, value := range []string{"old", "new"} {
			want = append(want, fmt.Sprintf("%d %s=%s", crc32.ChecksumIEEE(key)%5, key, value))
		}
	}
	for _, r := range readTopic(t, c, "crc") {
		got = append(got, fmt.Sprintf("%d %s=%s", r.partition, r.Key, r.Value))
	}
	slices.Sort(want)
	slices.Sort(got)
	assert.Equal(t, want, got, "old and new records of a key share a partition")
}

type storedRecord struct {
	record.Record
	partition int
}

func readTopic(t *testing.T, c *stream.Client, name string) (all []storedRecord) {
	t.Helper()
	topic, err := c.Topic(t.Context(), name)
	require.NoError(t, err)
	for p := range topic.Partitions() {
		for r, err := range topic.Records(t.Context(), p, 0) {
			require.NoError(t, err)
			all = append(all, storedRecord{r, p})
		}
	}
	return all
}

func withoutKeys(records []storedRecord) (lines []string) {
	for _, r := range records {
		lines = append(lines, fmt.Sprintf("%d/%d %s", r.partition, r.Offset, r.Value))
	}
	return lines
}

func codeOf(t *testing.T, err error) failure.Code {
	t.Helper()
	var e *failure.Error
	require.ErrorAs(t, err, &e)
	return e.Code
}
