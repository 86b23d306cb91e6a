// Package coordinator is a broker's group and transaction coordinator. Each group name and transactional ID hashes to a
// partition of the internal topic __groups. The leader of that partition is the coordinator and persists its state
// there, so that the next leader can take over.
//
// The state machines are in packages group, share and transaction. This package persists their output, sends responses
// and talks to other brokers. It has no clock, goroutines or sockets of its own; Config and Host provide them.
//
//	shard.go            loading and unloading the partitions of __groups
//	storage.go          the record formats of __groups
//	compaction.go       snapshots that keep __groups small
//	groups.go           Logbook's own (native) group protocol
//	classic_groups.go   Kafka's classic group protocol
//	consumer_groups.go  the KIP-848 consumer protocol
//	share_groups.go     share groups (KIP-932)
//	offsets.go          committed offsets
//	rewind.go           moving groups back before a partition reuses offsets
//	transactions.go     transaction state changes (KIP-98)
//	txn_markers.go      transaction markers and transactional offset commits
//	txn_epochs.go       per-transaction producer epochs (KIP-890)
//	txn_connections.go  late requests of producers without KIP-890
//	txn_lookup.go       finding the transaction that holds back a partition
//	messages.go         inter-broker messages
package coordinator

import (
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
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

// Host is the interface through which a Coordinator uses its broker.
type Host interface {
	Image() *metadata.Image
	// Members returns the IDs of all brokers in ascending order.
	Members() []BrokerID
	// Leased checks that this broker still holds its lease, the time-limited right to act as the leader of p. An error
	// means that the lease has expired and that another broker may have been elected.
	Leased(p Partition) error
	// CheckCurrent returns an error if the lease has expired, so that Image may be outdated.
	CheckCurrent() error
	// Closed reports whether the broker is closed. The coordinator then stops scheduling timers.
	Closed() bool
	// Run calls f in the background. If the broker is closed, it returns false and does not call f.
	Run(f func()) bool
	// Work calls f in the background, or synchronously if the broker is closed.
	Work(f func())
	// Fail converts err to a *failure.Error, which carries an error code for the client. It returns nil if err is nil.
	Fail(err error) error
	// AsError converts err to a *failure.Error and returns it as that concrete type. It returns nil if err is nil.
	AsError(err error) *failure.Error
	// MakeTopic creates an internal topic.
	MakeTopic(spec controller.TopicSpec, done func(error))
	// Call sends a request to another broker, and passes the response or error to the callback exactly once. A time limit
	// of 0 selects the default timeout.
	Call(limit time.Duration, to BrokerID, request func(id uint64) Message, done func(Message, error))
	// Progress fetches the offsets of partitions from one broker.
	Progress(id BrokerID, ps []Partition, done func([]Progress))
	// LeadersProgress fetches the offsets of each partition from its leader.
	LeadersProgress(ps []Partition, done func([]Progress))
	NewProducerID() (int64, error)
	// EndInPartition writes a transaction marker to a partition that this broker leads.
	EndInPartition(p Partition, end node.End, done func(error))
}

// Progress holds a partition's offsets as reported by one broker.
type Progress struct {
	Leads                                       bool // true if the queried broker responded and is the partition's leader
	LogStartOffset, LogEndOffset, HighWatermark int64
}

// Coordinator serves group and transaction requests. service.Service embeds it, so its exported methods are public API.
// It is safe for concurrent use.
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

// New returns a coordinator and the hooks that its broker must call.
func New(cfg Config, host Host) (*Coordinator, Hooks) {
	s := &Coordinator{cfg: cfg, host: host, node: cfg.Node, timers: cfg.Timers, now: cfg.Now, logger: cfg.Logger}
	s.shards = newShardSet(s)
	return s, Hooks{s}
}

// after schedules f to run after d. f must not block.
func (s *Coordinator) after(d time.Duration, f func()) *schedule.Timer {
	return s.timers.Set(s.now().Add(d), f)
}

// Hooks holds the calls through which a broker drives its coordinator, such as periodic maintenance. They are not
// methods of Coordinator, to keep them out of the public API.
type Hooks struct{ s *Coordinator }

// Assigned notifies the coordinator of a new leader, epoch or ISR for a partition of GroupsTopic.
func (h Hooks) Assigned(p Partition, a replica.Assignment) { h.s.shards.onAssignment(p, a) }

// TopicsDeleted schedules the removal of the committed offsets of deleted topics.
func (h Hooks) TopicsDeleted() { h.s.schedulePurge() }

// LoadAll is a periodic task that loads the state of all groups and transactions that this broker coordinates.
// Otherwise the state would load only on request, and an abandoned transaction might never time out after a failover.
func (h Hooks) LoadAll() { h.s.shards.loadAll() }

// ExpireOffsets removes committed offsets that are past offsets.retention.minutes. It is called at intervals.
func (h Hooks) ExpireOffsets() { h.s.expireOffsets() }

// SharedState asks a share group's coordinator to read or write the group's delivery state for one partition
// (KIP-932).
func (h Hooks) SharedState(q ShareStateRequest, done func(ShareStateResponse, error)) {
	h.s.requestShareState(q, done)
}

// Close fails all pending requests with err.
func (h Hooks) Close(err error) { h.s.shards.close(err) }

// Deliver handles a request from another broker. It returns false if the request is not for a coordinator.
func (h Hooks) Deliver(m Message, reply func(Message)) bool {
	s := h.s
	switch m := m.(type) {
	case GroupsRequest:
		if m.Rewind != nil {
			s.rewindShard(*m.Rewind, func(ahead bool, err error) {
				r := Rewound{Ahead: ahead}
				r.Code, r.Err = s.encodeError(err)
				reply(GroupsResponse{ID: m.ID, Rewind: &r})
			})
			break
		}
		s.shards.listNames(func(names []string, _ error) { reply(GroupsResponse{ID: m.ID, Names: names}) })
	case GroupRequest:
		s.shards.describe(m.Name, func(d GroupDescription, err error) {
			r := GroupResponse{ID: m.ID, Group: d}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case ShareStateRequest:
		s.handleShareState(m, func(r ShareStateResponse, err error) {
			r.ID, r.Superseded = m.ID, errors.Is(err, ErrSharedElsewhere)
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case TransactionCheck:
		if m.Identify {
			s.findProducer(m.Producer.ID, func(r TransactionChecked) {
				r.ID = m.ID
				reply(r)
			})
			break
		}
		s.handleCheck(m, func(number int64, err error) { reply(s.checkResponse(m.ID, number, err)) })
	case TransactionEnd:
		s.writeMarker(m, func(err error) {
			r := TransactionEnded{ID: m.ID}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	default:
		return false
	}
	return true
}

// encodeError converts an error to the code and message of an inter-broker response. fault.From converts them back.
func (s *Coordinator) encodeError(err error) (failure.Code, string) {
	if err == nil {
		return "", ""
	}
	e := s.host.AsError(err)
	return e.Code, e.Message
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
