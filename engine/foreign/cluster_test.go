package foreign_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/foreign"
	"logbook/engine/stream"
)

// writeReplica writes a broker's log with one record per payload.
func writeReplica(t *testing.T, dir string, broker int, partition int, payloads ...string) {
	t.Helper()
	var data []byte
	for i, p := range payloads {
		data = binary.BigEndian.AppendUint32(data, uint32(20+len(p)))
		data = binary.BigEndian.AppendUint64(data, uint64(i))
		data = binary.BigEndian.AppendUint64(data, uint64(i+1))
		data = append(binary.BigEndian.AppendUint32(data, uint32(len(p))), p...)
	}
	file := filepath.Join(dir, fmt.Sprintf("broker-%06d/topics/orders/partition-%06d/log.bin", broker, partition))
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(t, os.WriteFile(file, data, 0o600))
}

// The import must not leave out a topic in silence.
func TestClusterWithUnusableTopicDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		directory string
		mode      os.FileMode
		want      string
	}{
		"not UTF-8":  {"caf\xe9", 0o700, "caf"},
		"unreadable": {"payments", 0, "payments: permission denied"},
		"lost+found": {"lost+found", 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(dir, "cluster.meta"), []byte("{}"), 0o600))
			writeReplica(t, dir, 1, 0, "a")
			topics := filepath.Join(dir, "broker-000001", "topics")
			other := filepath.Join(topics, c.directory)
			if err := os.Rename(filepath.Join(topics, "orders"), other); err != nil {
				t.Skip("the file system refuses the name: ", err)
			}
			writeReplica(t, dir, 1, 0, "b")

			require.NoError(t, os.Chmod(other, c.mode))
			defer os.Chmod(other, 0o700)
			if _, err := os.ReadDir(other); c.mode == 0 && err == nil {
				t.Skip("this user can read every directory")
			}

			d, err := foreign.Open(foreign.PyStream, dir, foreign.Options{})
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			require.NoError(t, d.Close())
		})
	}
}

// After a failover, the import reads the new leader's log. The test covers each supported JSON layout of the metadata
// file cluster.meta.
func TestClusterAfterFailover(t *testing.T) {
	for _, meta := range []string{
		`{"version":1,"brokers":[1,2,3],"topics":{"orders":{"partition_count":1,"replication_factor":3,` +
			`"partitions":{"0":{"leader":2,"followers":[1,3],"active":[2,3]}}}}}`,
		`{"topics":[{"name":"orders","partitions":[{"partition_id":0,"leader_broker_id":2,"follower_broker_ids":[1,3],"active_broker_ids":[2,3]}]}]}`,
		`{"topics":{"orders":{"partitions":[{"leader":"broker-000002","leader_epoch":7,"active_replicas":["broker-000002","broker-000003"]}]}}}`,
		`{"partitions":{"orders-0":{"leader":2,"active":[3,2]}}}`,
		`{"partitions":[{"topic":"orders","partition":0,"leader":2}]}`,
	} {
		for name, first := range map[string][]string{"no write since": {"0", "1", "2", "rolled back"}, "written since": {"0", "1", "2", "rolled back", "too"}} {
			dir, want := t.TempDir(), []string{"0", "1", "2"}
			if name == "written since" {
				want = append(want, "3", "4", "5")
			}
			writeReplica(t, dir, 1, 0, first...)
			writeReplica(t, dir, 2, 0, want...)
			writeReplica(t, dir, 3, 0, want[:3]...)
			require.NoError(t, os.WriteFile(filepath.Join(dir, "cluster.meta"), []byte(meta), 0o600))
			d, err := foreign.Open(foreign.PyStream, dir, foreign.Options{})
			require.NoError(t, err, meta)
			f, err := d.Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: "orders"}})
			require.NoError(t, err)
			var got []string
			for _, r := range f.Records {
				got = append(got, string(r.Value))
			}
			assert.Equal(t, want, got, "%s: %s", name, meta)
			require.NoError(t, d.Close())
		}
	}
}

// The import fails if it cannot tell which replica has the leader's log.
func TestClusterWithoutUsableLeader(t *testing.T) {
	for meta, want := range map[string]string{
		`{"ver`:                         "not a JSON object",
		`{"version":1,"brokers":[1,2]}`: "no leader is given for orders/0",
		`{"topics":{"orders":{"partitions":[{"leader":3}]}}}`:                             "broker 3 leads orders/0, but its log is missing",
		`{"topics":{"orders":{"partitions":[{"leader":1},{"leader":1}]}}}`:                "cluster.meta has orders/1",
		`{"topics":{"orders":{"partitions":[{"leader":1,"active":[1,2]}]}}, "brokers":3}`: "",
	} {
		dir := t.TempDir()
		writeReplica(t, dir, 1, 0, "0", "1")
		writeReplica(t, dir, 2, 0, "0")
		require.NoError(t, os.WriteFile(filepath.Join(dir, "cluster.meta"), []byte(meta), 0o600))
		d, err := foreign.Open(foreign.PyStream, dir, foreign.Options{})
		if want == "" {
			require.NoError(t, err, meta)
			require.NoError(t, d.Close())
			continue
		}
		require.ErrorContains(t, err, want, meta)
		require.NoError(t, os.Remove(filepath.Join(dir, "cluster.meta")))
		_, err = foreign.Open(foreign.PyStream, dir, foreign.Options{})
		require.ErrorContains(t, err, "no cluster.meta")
	}
}

// The errors lead from a corrupt cluster.meta to one that names the leader of the right partition.
func TestClusterMetaFromTheErrors(t *testing.T) {
	dir := t.TempDir()
	writeReplica(t, dir, 1, 0, "0")
	writeReplica(t, dir, 2, 0, "0")
	writeReplica(t, dir, 1, 1, "0")
	writeReplica(t, dir, 2, 1, "0", "1", "2")

	meta := filepath.Join(dir, "cluster.meta")
	require.NoError(t, os.WriteFile(meta, []byte("x"), 0o600))
	for range 2 {
		_, err := foreign.Open(foreign.PyStream, dir, foreign.Options{})
		require.Error(t, err)
		example := regexp.MustCompile(`\{.*\}`).FindString(err.Error())
		require.NoError(t, os.WriteFile(meta, []byte(example), 0o600))
	}

	d, err := foreign.Open(foreign.PyStream, dir, foreign.Options{})
	require.NoError(t, err)
	defer d.Close()
	assert.Len(t, readRows(t, d, stream.Partition{Topic: "orders", ID: 1}, 0), 3)
}
