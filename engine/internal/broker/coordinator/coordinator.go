package coordinator

import (
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

type (
	// Partition names a partition of a topic.
	Partition = topic.Partition
	// BrokerID names a broker.
	BrokerID = replica.BrokerID
)

// Config configures a Coordinator. All fields must be set, except Format.
type Config struct {
	ID                    BrokerID
	GroupPartitions       int // partition count for creating GroupsTopic
	Consumers             group.ConsumerOptions
	InitialRebalanceDelay time.Duration
	WriteTimeout          time.Duration // maximum wait for a change to be replicated
	Format                record.Format // on-disk record format; nil selects Kafka's v2 record batches, which transactions require
	NewGroup              func(name string, counts map[string]int) group.Machine
	RestoreGroup          func(snapshot []byte, counts map[string]int, now time.Time) (group.Machine, error)

	Node   *node.Node
	Timers *schedule.Timers
	Now    func() time.Time
	Random io.Reader
	Logger *slog.Logger
}

// Coordinator serves group and transaction requests. It is safe for concurrent use.
//
// Invariants:
//
//   - State is divided into shards. A shard holds the groups and transactions of one partition of __groups.
//   - A shard is accessed only on its own event loop. shardSet.mu guards only the set
//     of shards, and is never held during a callback.
//   - A shard lives for one leader epoch, and its appends fail if the epoch has changed.
//   - A shard serves no request until every record that it loaded is below the high watermark.
//   - A change that must survive failover is acknowledged only after the ISR has replicated it. Memory may be ahead of
//     the log until then, so a failed write closes the shard, and the next request reloads it.
//   - Offset fetches, and transaction requests that change nothing, confirm leadership before they succeed.
//   - Markers are sent only after the decision to commit or abort is durable, and the transaction completes only after
//     each of its partitions and groups that still exists has stored its marker.
type Coordinator struct {
	cfg    Config
	host   Host
	node   *node.Node
	timers *schedule.Timers
	now    func() time.Time
	logger *slog.Logger
	shards *shardSet

	purgeScheduled atomic.Bool // a purge of deleted topics' offsets is scheduled
	lastConnection atomic.Uint64
}

// New returns a coordinator. Its broker must call Assigned, TopicsDeleted, Deliver and Close as those
// events occur, and LoadAll and ExpireOffsets at intervals.
func New(cfg Config, host Host) *Coordinator {
	s := &Coordinator{cfg: cfg, host: host, node: cfg.Node, timers: cfg.Timers, now: cfg.Now, logger: cfg.Logger}
	s.shards = newShardSet(s)
	return s
}

// Close fails all pending requests with err.
func (s *Coordinator) Close(err error) { s.shards.close(err) }

// after schedules f to run after d. f must not block.
func (s *Coordinator) after(d time.Duration, f func()) *schedule.Timer {
	return s.timers.Set(s.now().Add(d), f)
}

// unfencedBrokers returns this broker, and the others that may coordinate something. A request to a
// fenced broker could go unanswered until it times out.
func (s *Coordinator) unfencedBrokers() []BrokerID {
	image := s.host.Image()
	return slices.DeleteFunc(slices.Clone(s.host.Members()), func(id BrokerID) bool {
		r, _ := image.Broker(id)
		return r.Fenced && id != s.cfg.ID
	})
}
