package server_test

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/vfs"
	"logbook/engine/wire"
)

// faultyDisk is an in-memory disk that can fill up, fail or hang.
type faultyDisk struct {
	*vfs.Mem

	mu     sync.Mutex
	thawed chan struct{} // nil unless the disk hangs
}

func newFaultyDisk() *faultyDisk {
	d := &faultyDisk{Mem: vfs.NewMem()}
	d.After = func(op vfs.Op) {
		d.mu.Lock()
		thawed := d.thawed
		d.mu.Unlock()

		// Virtual time stands still while a goroutine waits for a mutex, so only the writes that
		// share none can hang.
		alone := strings.Contains(op.Name, metadata.LogName) || strings.Contains(op.Name, "probe")
		if thawed != nil && alone {
			<-thawed
		}
	}
	return d
}

// fill makes every write of more than free bytes store half of them, and fail.
func (d *faultyDisk) fill(free int) {
	d.Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && op.Size > free {
			return &vfs.ShortWrite{N: op.Size / 2, Err: syscall.ENOSPC}
		}
		return nil
	})
}

func (d *faultyDisk) fail(err error) {
	d.Inject(func(op vfs.Op) error { return &fs.PathError{Op: "write", Path: op.Name, Err: err} })
}

func (d *faultyDisk) hang() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.thawed = make(chan struct{})
}

func (d *faultyDisk) heal() {
	d.Inject(nil)

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.thawed != nil {
		close(d.thawed)
		d.thawed = nil
	}
}

// diskCluster is a cluster with the default timeouts, faulty disks, and the topics "busy" and
// "idle". Each broker leads a partition of both.
type diskCluster struct {
	*network
	disks   map[wire.BrokerID]*faultyDisk
	logs    map[wire.BrokerID]*servertest.Log
	written map[wire.TopicPartition][]string
}

var idleGroups = []string{"a", "b", "c", "d", "e", "f"}

func newDiskCluster(t *testing.T, brokers int, controller string) *diskCluster {
	d := &diskCluster{
		disks:   map[wire.BrokerID]*faultyDisk{},
		logs:    map[wire.BrokerID]*servertest.Log{},
		written: map[wire.TopicPartition][]string{},
	}
	for id := range wire.BrokerID(brokers) {
		d.disks[id+1] = newFaultyDisk()
		d.logs[id+1] = &servertest.Log{}
	}

	d.network = newVirtualNetwork(t, brokers, func(c *server.Config) {
		c.Controller = controller
		c.HealthEvery, c.FailAfter, c.LagTimeout = 0, 0, 0
		c.Log.FS = d.disks[wire.BrokerID(c.ID)]
		c.Logger = slog.New(slog.NewTextHandler(d.logs[wire.BrokerID(c.ID)], nil))
	})
	t.Cleanup(d.healAll)

	time.Sleep(3 * time.Second)
	c := d.client()
	for _, name := range []string{"busy", "idle"} {
		_, err := c.CreateTopic(t.Context(), wire.CreateTopic{Name: name, Partitions: brokers})
		require.NoError(t, err)
		d.write(t.Context(), c, name)
	}
	d.commit(t.Context(), c, 0)
	return d
}

func (d *diskCluster) healAll() {
	for _, disk := range d.disks {
		disk.heal()
	}
}

// write appends a record to each partition of a topic.
func (d *diskCluster) write(ctx context.Context, c *client.Client, name string) {
	d.t.Helper()
	for id := range len(d.disks) {
		p := wire.TopicPartition{Topic: name, Partition: id}
		v := fmt.Sprint(len(d.written[p]))
		_, err := c.Produce(ctx, name, id, "quorum", value(v))
		require.NoError(d.t, err, "%v", p)
		d.written[p] = append(d.written[p], v)
	}
}

func (d *diskCluster) commit(ctx context.Context, c *client.Client, offset int64) {
	d.t.Helper()
	for _, group := range idleGroups {
		err := c.ResetOffsets(ctx, group, wire.CommitOffset{Topic: "idle", Offset: offset})
		require.NoError(d.t, err, "group %s", group)
	}
}

// changeMetadata makes every broker write to its metadata log. The command itself may fail.
func (d *diskCluster) changeMetadata() {
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Second)
	defer cancel()

	settings := map[string]*string{"retention.ms": new(fmt.Sprint(time.Now().UnixMilli()))}
	_ = d.client().AlterTopic(ctx, wire.AlterTopic{Name: "idle", Settings: settings})
}

func (d *diskCluster) checkRecords(c *client.Client) {
	d.t.Helper()
	for p, want := range d.written {
		assert.Equal(d.t, want, d.values(c, p.Topic, p.Partition), "%v", p)
	}
}

// checkCause checks that status, the health endpoints and the log name a broker's disk problem.
func (d *diskCluster) checkCause(c *client.Client, id wire.BrokerID, cause string) {
	d.t.Helper()
	status, err := c.Status(d.t.Context(), "idle", 0)
	require.NoError(d.t, err)
	problems := map[wire.BrokerID]string{}
	for _, r := range status.Replicas {
		problems[r.Broker] = r.Problem
	}
	assert.Contains(d.t, problems[id], cause)

	code, body := readiness(d.Server(id))
	assert.Equal(d.t, http.StatusServiceUnavailable, code)
	assert.Contains(d.t, body, cause)
	assert.Positive(d.t, d.logs[id].Count(cause))
}

func (d *diskCluster) awaitHealthy() {
	d.t.Helper()
	c := d.client()
	require.EventuallyWithT(d.t, func(t *assert.CollectT) {
		cluster, err := c.Cluster(d.t.Context())
		require.NoError(t, err)
		assert.Empty(t, cluster.UnderReplicated)
		for id := range d.disks {
			assert.Empty(t, d.Server(id).Problems())
		}
	}, time.Minute, 250*time.Millisecond)
}

// connect opens a connection to each broker.
func (d *diskCluster) connect() []*wire.Conn {
	var conns []*wire.Conn
	for _, address := range d.Addresses() {
		conn, err := wire.Dialer{Dial: d.Dial}.Connect(d.t.Context(), address)
		require.NoError(d.t, err)
		d.t.Cleanup(func() { conn.Close() })
		conns = append(conns, conn)
	}
	return conns
}

func TestOthersTakeOverFromABadDisk(t *testing.T) {
	fill := func(d *faultyDisk) { d.fill(0) }
	fail := func(d *faultyDisk) { d.fail(syscall.EIO) }
	for _, tc := range []struct {
		name   string
		strike func(*faultyDisk)
		busy   bool // otherwise no client writes until the limit has passed
		limit  time.Duration
		cause  string
	}{
		{"full", fill, true, 15 * time.Second, "no space left on device"},
		{"failed", fail, true, 15 * time.Second, "input/output error"},
		{"failed while idle", fail, false, 15 * time.Second, "input/output error"},
		{"hung while idle", (*faultyDisk).hang, false, 45 * time.Second, "hung"},
	} {
		for _, role := range []string{"active controller", "other broker"} {
			runVirtual(t, tc.name+"/"+role, func(t *testing.T) {
				d := newDiskCluster(t, 3, "quorum")
				sick := wire.BrokerID(d.Server(1).Service().ControllerID())
				if role != "active controller" {
					sick = sick%3 + 1
				}
				c := d.client(sick, sick%3+1)
				d.write(t.Context(), c, "busy")

				tc.strike(d.disks[sick])
				ctx, cancel := context.WithTimeout(t.Context(), tc.limit)
				defer cancel()
				if tc.busy {
					d.write(ctx, c, "busy")
				} else {
					time.Sleep(tc.limit - 2*time.Second)
				}

				// Reads come first, because a failed write makes a replica give up its partition.
				time.Sleep(time.Second)
				for id := range 3 {
					_, err := c.Latest(ctx, "idle", id)
					require.NoError(t, err)
				}
				require.Eventually(t, func() bool {
					return !d.Server(sick%3 + 1).Service().Image().Usable(replica.BrokerID(sick))
				}, time.Second, 10*time.Millisecond, "the broker is fenced")

				response := httptest.NewRecorder()
				d.Server(sick).Health(server.Settings{Token: "secret"}).ServeHTTP(response, nil)
				assert.Contains(t, response.Body.String(), "disk or controller has failed")
				assert.NotContains(t, response.Body.String(), tc.cause, "the error names a file")

				d.write(ctx, c, "idle")
				d.commit(ctx, c, 1)
				_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: "new", Partitions: 3})
				require.NoError(t, err)
				require.NoError(t, c.DeleteTopic(ctx, "new"))

				listed := make(chan []string, 1)
				d.Server(sick%3 + 1).Service().Coordinator().Groups(func(names []string, _ error) { listed <- names })
				select {
				case names := <-listed:
					assert.Equal(t, idleGroups, names)
				case <-time.After(time.Second):
					t.Error("the list of groups waits for the offline broker")
				}

				d.checkRecords(c)
				d.checkCause(d.client(sick, sick%3+1), sick, tc.cause)
				_, err = wire.Dialer{Dial: d.Dial}.Connect(t.Context(), d.Address(sick))
				require.ErrorContains(t, err, tc.cause)

				time.Sleep(10 * time.Second)
				lines := d.logs[sick].Count("\n")
				time.Sleep(20 * time.Second)
				assert.LessOrEqual(t, d.logs[sick].Count("\n")-lines, 1, "the log repeats itself")
				assert.Zero(t, d.logs[sick].Count("crash"))

				d.disks[sick].heal()
				d.awaitHealthy()
				d.write(t.Context(), c, "busy")
				d.checkRecords(d.client(sick))
			})
		}
	}
}

func TestRestartOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDiskCluster(t, 3, "quorum")
		c := d.client()
		d.disks[1].fill(0)
		d.write(t.Context(), c, "busy")
		time.Sleep(10 * time.Second)

		require.ErrorIs(t, d.Stop(1), syscall.ENOSPC)
		d.disks[1].fill(100) // recovery rewrites some small files in place
		d.start(1)
		time.Sleep(10 * time.Second)
		d.write(t.Context(), c, "idle")
		d.checkCause(c, 1, "no space left on device")

		d.disks[1].heal()
		d.awaitHealthy()
		d.checkRecords(c)
	})
}

// No broker can take over, so each stays reachable and says what is wrong.
func TestAllDisksFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDiskCluster(t, 3, "quorum")
		conns := d.connect()
		for _, disk := range d.disks {
			disk.fill(0)
		}
		d.changeMetadata()
		time.Sleep(15 * time.Second)

		for id := range d.disks {
			d.checkCause(d.client(id), id, "no space left on device")
			require.NoError(t, conns[id-1].Err())
		}

		// The last disk is freed just after the others have elected a controller. Its broker has
		// two seconds from the election, and needs up to one for the next retry of its write.
		const elected = "active controller elected"
		elections := func() int { return d.logs[1].Count(elected) + d.logs[2].Count(elected) }
		before := elections()
		d.disks[1].heal()
		d.disks[2].heal()
		d.eventually("a controller is elected", func() bool { return elections() > before })
		time.Sleep(500 * time.Millisecond)
		d.disks[3].heal()

		d.awaitHealthy()
		require.NoError(t, conns[2].Err())
		d.checkRecords(d.client())
	})
}

func TestNoClientIsDisconnected(t *testing.T) {
	const long = 30 * time.Second
	hang := (*faultyDisk).hang
	fill := func(d *faultyDisk) { d.fill(0) }
	fail := func(d *faultyDisk) { d.fail(syscall.EIO) }
	noDescriptors := func(d *faultyDisk) { d.fail(syscall.EMFILE) }

	for _, tc := range []struct {
		name       string
		brokers    int
		controller string
		sick       []wire.BrokerID
		strike     func(*faultyDisk)
		change     bool // the metadata changes during the fault
		lasts      time.Duration
	}{
		{"all disks stall", 3, "quorum", []wire.BrokerID{1, 2, 3}, hang, true, 10 * time.Second},
		{"one disk stalls", 3, "quorum", []wire.BrokerID{2}, hang, true, 10 * time.Second},
		{"a brief error", 3, "quorum", []wire.BrokerID{2}, fail, true, 0},
		{"a full disk and no writes", 3, "quorum", []wire.BrokerID{2}, fill, false, long},
		{"no file descriptors", 3, "quorum", []wire.BrokerID{2}, noDescriptors, false, long},
		{"a single broker", 1, "manual", []wire.BrokerID{1}, fail, true, long},
		{"a quorum of one", 1, "quorum", []wire.BrokerID{1}, fail, true, long},
		{"manual", 3, "manual", []wire.BrokerID{1}, fail, true, long},
		{"first-alive", 3, "first-alive", []wire.BrokerID{1}, fail, true, long},
	} {
		runVirtual(t, tc.name, func(t *testing.T) {
			d := newDiskCluster(t, tc.brokers, tc.controller)
			conns := d.connect()

			for _, id := range tc.sick {
				tc.strike(d.disks[id])
			}
			if tc.change {
				d.changeMetadata()
			}
			time.Sleep(tc.lasts)
			d.healAll()
			time.Sleep(5 * time.Second)

			for _, conn := range conns {
				require.NoError(t, conn.Err())
			}
		})
	}
}

func TestNearlyFullDiskDoesNotCauseRepeatedFailovers(t *testing.T) {
	start := func(t *testing.T) *diskCluster {
		d := newDiskCluster(t, 3, "quorum")
		d.disks[1].fill(0)
		d.changeMetadata()
		time.Sleep(10 * time.Second)
		require.Equal(t, 1, d.logs[1].Count("broker offline"))
		return d
	}

	runVirtual(t, "a few blocks are freed", func(t *testing.T) {
		d := start(t)
		d.disks[1].fill(64 << 10)
		time.Sleep(time.Minute)
		assert.Zero(t, d.logs[1].Count("broker online"))

		d.healAll()
		d.awaitHealthy()
	})

	runVirtual(t, "another program keeps filling it", func(t *testing.T) {
		d := start(t)
		for range 6 {
			d.disks[1].heal()
			time.Sleep(9 * time.Second) // with the age of the last probe, up to 2 s, still short of 12 s
			d.disks[1].fill(0)
			d.changeMetadata()
			time.Sleep(5 * time.Second)
		}
		assert.Equal(t, 2, d.logs[1].Count("broker online"), "after 3 s and 6 s, but not 12 s")

		d.healAll()
		d.awaitHealthy()
	})
}
