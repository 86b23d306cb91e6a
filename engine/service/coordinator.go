package service

import (
	"cmp"
	"time"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// Package internal/broker/coordinator implements groups and transactions. Service embeds its Coordinator, and this file re-exports its types.

// groups is an alias that lets Service embed the Coordinator as an unexported field.
type groups = coordinator.Coordinator

// GroupsTopic holds the groups' states and committed offsets, as Kafka's __consumer_offsets does.
const GroupsTopic = coordinator.GroupsTopic

// OffsetsTopic is "__consumer_offsets", the name under which Kafka clients see Logbook's internal __groups topic.
const OffsetsTopic = coordinator.OffsetsTopic

type (
	// GroupReply is the response to a group member's request in Logbook's own protocol.
	GroupReply = coordinator.GroupReply
	// GroupDescription is a snapshot of a group's members and offsets.
	GroupDescription = coordinator.GroupDescription
	// GroupMember is a member and its partitions.
	GroupMember = coordinator.GroupMember
	// GroupOffset is a group's committed offset and lag in one partition.
	GroupOffset = coordinator.GroupOffset
	// ClassicGroup describes a group in terms of Kafka's classic protocol.
	ClassicGroup = coordinator.ClassicGroup
	// ConsumerGroup describes a KIP-848 consumer group.
	ConsumerGroup = coordinator.ConsumerGroup
	// ShareGroup describes a share group.
	ShareGroup = coordinator.ShareGroup
	// NotedOffset is a committed offset with its metadata, like Kafka's OffsetAndMetadata.
	NotedOffset = coordinator.NotedOffset
	// CommitNote is the metadata of a committed offset.
	CommitNote = coordinator.CommitNote
	// StoredCommit is a decoded offset commit record from the internal __groups topic.
	StoredCommit = coordinator.StoredCommit
	// OpenTransaction identifies the transaction that holds back a partition's last stable offset.
	OpenTransaction = coordinator.OpenTransaction
	// Connection numbers a client's connection to this broker.
	Connection = coordinator.Connection
	// Origin says where a producer's request came from.
	Origin = coordinator.Origin
	// Producer identifies a transactional producer.
	Producer = transaction.Producer

	// GroupsRequest and the following types are the coordinator's inter-broker messages.
	GroupsRequest      = coordinator.GroupsRequest
	GroupsResponse     = coordinator.GroupsResponse
	GroupRequest       = coordinator.GroupRequest
	GroupResponse      = coordinator.GroupResponse
	ShareStateRequest  = coordinator.ShareStateRequest
	ShareStateResponse = coordinator.ShareStateResponse
	TransactionCheck   = coordinator.TransactionCheck
	TransactionChecked = coordinator.TransactionChecked
	TransactionEnd     = coordinator.TransactionEnd
	TransactionEnded   = coordinator.TransactionEnded
)

// StoredCommitOf decodes a record of GroupsTopic. It reports false unless the record is a consumer group's offset commit.
var StoredCommitOf = coordinator.StoredCommitOf

// Errors of groups and transactions.
var (
	ErrOtherProtocol   = coordinator.ErrOtherProtocol
	ErrGroupNotEmpty   = coordinator.ErrGroupNotEmpty
	ErrNoGroup         = coordinator.ErrNoGroup
	ErrNoTransactional = coordinator.ErrNoTransactional
	ErrLateEnd         = coordinator.ErrLateEnd
	ErrSharedElsewhere = coordinator.ErrSharedElsewhere
)

// GroupSettingsChange describes a change of a group's settings.
type GroupSettingsChange = controller.GroupSettingsChange

// ChangeGroup changes settings of a group, which need not exist.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeGroup(change GroupSettingsChange, done func(error)) {
	if err := coordinator.CheckGroup(change.Group); err != nil {
		done(err)
		return
	}
	s.submitCommand(Command{ChangeGroup: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}

// EndInPartition writes a transaction marker to a partition that this broker leads.
//
// Errors: Fenced, UnknownTopic, UnknownPartition, NotLeader, NotEnough, Unavailable.
func (s *Service) EndInPartition(p Partition, end node.End, done func(error)) {
	if err := s.Image().Check(p); err != nil {
		done(s.wrapError(err))
		return
	}
	s.node.EndTransaction(p, end, func(err error) { done(s.wrapError(err)) })
}

func (c Config) coordinatorConfig(s *Service) coordinator.Config {
	return coordinator.Config{
		ID:                    c.ID,
		GroupPartitions:       c.GroupPartitions,
		Consumers:             c.Consumers,
		InitialRebalanceDelay: c.InitialRebalanceDelay,
		WriteTimeout:          c.WriteTimeout,
		Format:                c.Log.Format,
		NewGroup:              c.Design.NewGroup,
		RestoreGroup:          c.Design.RestoreGroup,
		Node:                  s.node,
		Timers:                &s.timers,
		Now:                   s.now,
		Random:                c.Random,
		Logger:                s.events,
	}
}

// coordinatorHost adapts a Service to the coordinator.Host interface.
type coordinatorHost struct{ *Service }

func (h coordinatorHost) Members() []BrokerID  { return h.view.Load().brokers }
func (h coordinatorHost) Closed() bool         { return h.isClosed() }
func (h coordinatorHost) Run(f func()) bool    { return h.runAsync(f) }
func (h coordinatorHost) Work(f func())        { h.runAlways(f) }
func (h coordinatorHost) Fail(err error) error { return h.wrapError(err) }

func (h coordinatorHost) Leased(p Partition) error {
	return cmp.Or(h.checkLease(p), h.checkLogEndKnown(p))
}

func (h coordinatorHost) CheckCurrent() error {
	if h.lease.Load() != nil && h.CutOff() {
		return unavailable("broker %d has no contact with the controller; try again", h.cfg.ID)
	}
	return nil
}

func (h coordinatorHost) MakeTopic(spec controller.TopicSpec, done func(error)) {
	spec.ID = deriveTopicID(spec.Name)
	h.createTopic(spec, func(_ *metadata.Topic, err error) { done(err) })
}

func (h coordinatorHost) Call(limit time.Duration, to BrokerID, request func(id uint64) PeerMessage, done func(PeerMessage, error)) {
	h.callWithin(cmp.Or(limit, h.cfg.ProbeTimeout), to, request, done)
}

func (h coordinatorHost) Progress(id BrokerID, ps []Partition, done func([]coordinator.Progress)) {
	h.requestReports(id, ps, func(reports []ReplicaReport, err error) {
		if err != nil {
			reports = make([]ReplicaReport, len(ps))
		}
		done(toProgress(reports))
	})
}

func (h coordinatorHost) LeadersProgress(ps []Partition, done func([]coordinator.Progress)) {
	h.leaderReports(h.cfg.ProbeTimeout, ps, func(reports []ReplicaReport) {
		done(toProgress(reports))
	})
}

func toProgress(reports []ReplicaReport) []coordinator.Progress {
	out := make([]coordinator.Progress, len(reports))
	for i, r := range reports {
		out[i] = coordinator.Progress{Leads: r.Role == replica.Leader, LogStartOffset: r.LogStartOffset, LogEndOffset: r.LogEndOffset, HighWatermark: r.HighWatermark}
	}
	return out
}
