package kafka_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/kafkatest"
	"logbook/engine/server"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// A replica learns of a new leader later than its coordinator does. A request that arrives in
// between makes the coordinator load its log again, which fails.
func TestEndTxnWhileTheCoordinatorMoves(t *testing.T) {
	for name, test := range map[string]struct {
		commit bool
		fenced bool // another producer takes the transactional ID before the retry
		want   error
		values []string
	}{
		"commit":        {commit: true, values: []string{"0"}},
		"abort":         {},
		"fenced commit": {commit: true, fenced: true, want: kerr.ProducerFenced},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, disks := startWithSlowDisks(t)
				p := newManualProducer(t, c)
				old := findTxnCoordinator(p)
				move := prepareMove(t, c, old)
				p.begin()
				require.NoError(t, p.write(0))

				first := endAndStall(p, old, disks[old], test.commit)
				move()
				if test.fenced {
					newManualProducer(t, c)
				}

				assert.ErrorIs(t, p.end(p.connect().Broker(old), test.commit), kerr.NotCoordinator)
				assert.Contains(t, []error{kerr.NotCoordinator, kerr.CoordinatorNotAvailable}, <-first)

				// Every retry reports the true outcome, also after a failover.
				assert.ErrorIs(t, p.end(p.client, test.commit), test.want)
				time.Sleep(5 * time.Second)
				c.Crash(findTxnCoordinator(p))
				time.Sleep(5 * time.Second)

				p.client = p.connect()
				assert.ErrorIs(t, p.end(p.client, test.commit), test.want)
				assert.Error(t, p.end(p.client, !test.commit))
				assert.ElementsMatch(t, test.values, c.Values("t"))
			})
		})
	}
}

// The native protocol and the verification of a batch take the coordinator's error as it is. They
// would take "not leader" to mean the partition that the producer writes to.
func TestDeposedCoordinatorNamesItsSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, disks := startWithSlowDisks(t)
		p := newManualProducer(t, c)
		old := findTxnCoordinator(p)
		move := prepareMove(t, c, old)
		p.begin()

		first := endAndStall(p, old, disks[old], true)
		move()

		result := make(chan error, 1)
		producer := transaction.Producer{ID: p.id, Epoch: p.epoch}
		c.Server(old).Service().Coordinator().AddToTransaction(p.txnID, producer,
			[]service.Partition{{Topic: "t"}}, nil, func(err error) { result <- err })

		var refusal *failure.Error
		require.ErrorAs(t, <-result, &refusal)
		assert.Equal(t, failure.NotCoordinator, refusal.Code)
		assert.EqualValues(t, findTxnCoordinator(p), refusal.Leader)
		assert.Error(t, <-first)
	})
}

// startWithSlowDisks starts three brokers with topic t, and returns their disks by broker ID.
func startWithSlowDisks(t *testing.T) (*kafkatest.Cluster, map[int]*slowDisk) {
	disks := map[int]*slowDisk{}
	configure := func(id int, cfg *server.Config) {
		disks[id] = &slowDisk{FS: cfg.Log.FS}
		cfg.Log.FS = disks[id]
	}

	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Configure: configure})
	c.CreateTopic("t", 1, nil)
	return c, disks
}

// endAndStall sends EndTxn, and stalls the coordinator's replica before a follower has the outcome.
func endAndStall(p *manualProducer, coordinator int, disk *slowDisk, commit bool) <-chan error {
	const latency = 10 * time.Millisecond
	p.cluster.Slow(latency)
	defer p.cluster.Heal()

	// Another write uses up the followers' waiting fetches, so that they must ask for the outcome.
	svc := p.cluster.Server(coordinator).Service()
	producer := transaction.Producer{ID: p.id, Epoch: p.epoch}
	svc.Coordinator().AddToTransaction(p.txnID, producer, []service.Partition{{Topic: "t"}}, nil, func(error) {})
	synctest.Wait()

	result := make(chan error, 1)
	go func() { result <- p.end(p.client.Broker(coordinator), commit) }()
	synctest.Wait()

	disk.slow.Store(true)
	time.Sleep(5 * latency)
	disk.slow.Store(false)
	return result
}

func findTxnCoordinator(p *manualProducer) int {
	found := kadm.NewClient(p.connect()).FindTxnCoordinators(testContext(p.t), p.txnID)[p.txnID]
	require.NoError(p.t, found.Err)
	return int(found.NodeID)
}

// prepareMove gives another preferred leader to each partition of __groups that a broker leads.
// The returned function elects those leaders.
func prepareMove(t *testing.T, c *kafkatest.Cluster, from int) (move func()) {
	svc := c.Server(from).Service()
	result := make(chan error, 1)
	done := func(err error) { result <- err }

	var led []service.Partition
	for i, a := range svc.Image().Topic(coordinator.GroupsTopic).Partitions {
		if int(a.Leader) != from {
			continue
		}

		p := service.Partition{Topic: coordinator.GroupsTopic, ID: i}
		next := slices.Index(a.Replicas, a.Leader) + 1
		svc.Reassign(p, slices.Concat(a.Replicas[next:], a.Replicas[:next]), done)
		require.NoError(t, <-result)
		led = append(led, p)
	}
	time.Sleep(time.Second)

	return func() {
		for _, p := range led {
			svc.ElectLeader(p, false, done)
			require.NoError(t, <-result)
		}
		time.Sleep(300 * time.Millisecond)
	}
}

// slowDisk delays the reads of __groups while slow is set. That holds up a leader's replica when
// it answers a follower.
type slowDisk struct {
	vfs.FS
	slow atomic.Bool
}

func (d *slowDisk) Create(name string) (vfs.File, error) { return d.open(d.FS.Create, name) }
func (d *slowDisk) Open(name string) (vfs.File, error)   { return d.open(d.FS.Open, name) }

func (d *slowDisk) open(open func(string) (vfs.File, error), name string) (vfs.File, error) {
	f, err := open(name)
	if err != nil || !strings.Contains(name, coordinator.GroupsTopic) {
		return f, err
	}
	return slowFile{File: f, disk: d}, nil
}

type slowFile struct {
	vfs.File
	disk *slowDisk
}

func (f slowFile) ReadAt(b []byte, at int64) (int, error) {
	if f.disk.slow.Load() {
		time.Sleep(time.Second) // too short for the replica to leave the ISR
	}
	return f.File.ReadAt(b, at)
}
