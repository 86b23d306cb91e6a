package service

import (
	"cmp"
	"time"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// Coordinator returns the part of the broker that serves groups, committed offsets and transactions.
func (s *Service) Coordinator() *coordinator.Coordinator { return s.groups }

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

func (h coordinatorHost) Alive(id BrokerID) bool { return h.view.Load().alive[id] }

func (h coordinatorHost) MinISR(p Partition, replicas int) int { return h.minISR(p, replicas) }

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

func (h coordinatorHost) Call(limit time.Duration, to BrokerID,
	request func(id uint64) coordinator.Message, done func(coordinator.Message, error),
) {
	h.calls.call(cmp.Or(limit, h.cfg.ProbeTimeout), to,
		func(id uint64) PeerMessage { return request(id) },
		func(m PeerMessage, err error) { done(m, err) })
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
