package server

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/kafka"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// handler starts a request and arranges for reply to be called exactly once.
type handler func(s *session, e wire.Envelope, reply func(any, error))

// newHandler wraps f in a handler that decodes, authorizes and audits requests of type Q.
func newHandler[Q any](f func(s *session, q Q, reply func(any, error))) handler {
	return func(s *session, e wire.Envelope, reply func(any, error)) {
		var q Q
		if err := e.Decode(&q); err != nil {
			reply(nil, badRequest("malformed request: %v", describeTypeError(err)))
			return
		}
		if err := s.authorize(e.Type, q); err != nil {
			reply(nil, s.b.logDenial(s.caller, err))
			return
		}
		f(s, q, s.auditReply(e.Type, q, reply))
	}
}

// newMetadataHandler is like newHandler, for a request that is answered from this broker's copy of
// the metadata. It refuses the request until the broker has caught up: the answer could lack a user
// or an ACL, or make a producer choose partitions by an outdated count.
func newMetadataHandler[Q any](f func(s *session, q Q, reply func(any, error))) handler {
	return newHandler(func(s *session, q Q, reply func(any, error)) {
		if !s.b.service.CaughtUp() {
			reply(nil, fault.Unavailable("cannot describe the cluster: %s", s.b.service.ControllerProblem()))
			return
		}
		f(s, q, reply)
	})
}

// describeTypeError rewrites a JSON type mismatch in terms of JSON types instead of Go types. It returns other errors unchanged.
func describeTypeError(err error) error {
	e, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	wantType := map[reflect.Kind]string{
		reflect.String: "a string", reflect.Bool: "true or false", reflect.Slice: "an array", reflect.Struct: "an object", reflect.Map: "an object",
	}[e.Type.Kind()]
	switch {
	case e.Type == reflect.TypeFor[[]byte]():
		wantType = "a base64 string"
	case wantType == "":
		wantType = "an integer (" + e.Type.String() + ")"
	}
	fieldName := "the payload"
	if e.Field != "" {
		fieldName = e.Field
	}
	return fmt.Errorf("%s is a JSON %s, but must be %s", fieldName, e.Value, wantType)
}

func badRequest(format string, args ...any) error {
	return &failure.Error{Code: failure.BadRequest, Message: fmt.Sprintf(format, args...)}
}

// replyEmpty returns a completion callback that sends an empty response or the error.
func replyEmpty(reply func(any, error)) func(error) {
	return func(err error) { reply(wire.Empty{}, err) }
}

// handlers maps request types to handlers. The "hello" handshake is handled separately, by handleHello.
var handlers = map[string]handler{
	"vouch": newHandler(func(s *session, q wire.Vouch, reply func(any, error)) {
		l := s.b.link(replica.BrokerID(q.Broker))
		reply(wire.VouchReply{Broker: wire.BrokerID(s.b.cfg.ID), Mine: l != nil && l.matchesNonce(q.Nonce)}, nil)
	}),
	"metadata": newMetadataHandler(func(s *session, q wire.Metadata, reply func(any, error)) {
		m, err := s.filterMetadata(s.b.Metadata(q.Topics...))
		m.Kafka = s.listKafkaListeners()
		if q.GroupSettings {
			m.GroupSettings = s.listGroupSettings()
		}
		if q.EffectiveSettings {
			for i, t := range m.Topics {
				m.Topics[i].Effective, _ = s.b.service.EffectiveSettings(t.Name) // ignore the error, which means that the topic was just deleted
			}
		}
		reply(m, err)
	}),
	"create_topic": newHandler(func(s *session, q wire.CreateTopic, reply func(any, error)) {
		s.b.CreateTopic(q, func(t wire.Topic, err error) { reply(wire.CreateTopicReply{Topic: t}, err) })
	}),
	"alter_topic": newHandler(func(s *session, q wire.AlterTopic, reply func(any, error)) {
		s.b.service.ChangeTopic(controller.TopicChange{Name: q.Name, Partitions: q.Partitions, Settings: q.Settings}, replyEmpty(reply))
	}),
	"delete_topic": newHandler(func(s *session, q wire.DeleteTopic, reply func(any, error)) {
		s.b.service.ChangeTopic(controller.TopicChange{Name: q.Name, Delete: true}, replyEmpty(reply))
	}),
	"delete_group": newHandler(func(s *session, q wire.DeleteGroup, reply func(any, error)) {
		s.b.service.Coordinator().DeleteGroup(q.Group, func(err error) {
			if errors.Is(err, coordinator.ErrNoGroup) || errors.Is(err, coordinator.ErrGroupNotEmpty) {
				err = badRequest("group %q: %v", q.Group, err)
			}
			reply(wire.Empty{}, err)
		})
	}),
	"delete_offsets": newHandler(func(s *session, q wire.DeleteOffsets, reply func(any, error)) {
		s.b.service.DeleteTopicOffsets(q.Group, q.Topic, replyEmpty(reply))
	}),
	"produce":      newHandler(handleProduce),
	"fetch":        newHandler(handleFetch),
	"list_offsets": newHandler(listOffsets),
	"delete_records": newHandler(func(s *session, q wire.DeleteRecords, reply func(any, error)) {
		s.b.service.DeleteRecords(service.Partition{Topic: q.Topic, ID: q.Partition}, q.Below, func(start int64, err error) {
			reply(wire.DeleteRecordsReply{LogStartOffset: start}, err)
		})
	}),

	"find_coordinator": newHandler(func(s *session, q wire.FindCoordinator, reply func(any, error)) {
		s.b.service.Coordinator().FindCoordinator(q.Group, func(id replica.BrokerID, err error) {
			reply(wire.FindCoordinatorReply{Broker: wire.Broker{ID: wire.BrokerID(id), Address: s.b.AddressOf(id), Alive: true}}, err)
		})
	}),
	"join_group": newHandler(joinGroup),
	"sync_group": newHandler(func(s *session, q wire.MemberRequest, reply func(any, error)) {
		s.b.service.Coordinator().Group(q.Group, memberRequest(group.Sync, q), func(r coordinator.GroupReply, err error) {
			reply(wire.SyncGroupReply{Partitions: toWirePartitions(r.Partitions)}, err)
		})
	}),
	"heartbeat": newHandler(func(s *session, q wire.MemberRequest, reply func(any, error)) {
		s.b.service.Coordinator().Group(q.Group, memberRequest(group.Heartbeat, q), func(r coordinator.GroupReply, err error) {
			reply(wire.HeartbeatReply{Generation: r.Generation, CoordinatorEpoch: r.Epoch}, err)
		})
	}),
	"leave_group": newHandler(func(s *session, q wire.MemberRequest, reply func(any, error)) {
		s.b.service.Coordinator().Group(q.Group, memberRequest(group.Leave, q), func(_ coordinator.GroupReply, err error) { reply(wire.Empty{}, err) })
	}),
	"commit_offsets": newHandler(commitOffsets),
	"fetch_offsets": newHandler(func(s *session, q wire.FetchOffsets, reply func(any, error)) {
		answer := func(all map[service.Partition]int64, err error) {
			offsets := access.KeepVisible(s.b.service.Access().VisibleTo(s.caller), toWireOffsets(all, q.Partitions),
				func(o wire.CommitOffset) string { return o.Topic })
			reply(wire.FetchOffsetsReply{Offsets: offsets}, err)
		}
		if q.Decided {
			s.b.service.Coordinator().StableOffsets(q.Group, fromWirePartitions(q.Partitions), answer)
			return
		}
		s.b.service.Coordinator().Committed(q.Group, q.CoordinatorEpoch, answer)
	}),
	"begin_producer": newHandler(func(s *session, q wire.BeginProducer, reply func(any, error)) {
		s.b.service.Coordinator().BeginProducer(q.Producer.TransactionalID, producerOf(q.Producer),
			time.Duration(q.TimeoutMS)*time.Millisecond, func(p transaction.Producer, err error) {
				reply(wire.BeginProducerReply{Producer: wire.Producer{TransactionalID: q.Producer.TransactionalID, ID: p.ID, Epoch: p.Epoch}}, err)
			})
	}),
	"add_to_transaction": newHandler(func(s *session, q wire.AddToTransaction, reply func(any, error)) {
		s.b.service.Coordinator().AddToTransaction(q.Producer.TransactionalID, producerOf(q.Producer), fromWirePartitions(q.Partitions), q.Groups, replyEmpty(reply))
	}),
	"end_transaction": newHandler(endTransaction),
	"list_groups": newHandler(func(s *session, _ wire.Empty, reply func(any, error)) {
		s.b.service.Coordinator().ClassicGroups(func(groups []coordinator.ClassicGroup, err error) {
			if err != nil {
				reply(nil, err)
				return
			}

			var shared []string
			for _, g := range groups {
				if g.Type == "share" {
					shared = append(shared, g.Name)
				}
			}
			s.b.service.Coordinator().ListGroups(func(names []string, err error) {
				reply(wire.ListGroupsReply{Groups: nonNil(names), ShareGroups: shared}, err)
			})
		})
	}),
	"describe_group": newHandler(func(s *session, q wire.DescribeGroup, reply func(any, error)) {
		s.b.DescribeGroupFor(s.caller, q.Group, func(d wire.DescribeGroupReply, err error) { reply(d, err) })
	}),

	"status": newHandler(func(s *session, q wire.PartitionRequest, reply func(any, error)) {
		s.b.Status(partitionOf(q), func(r wire.StatusReply, err error) { reply(r, err) })
	}),
	"describe_cluster": newHandler(func(s *session, q wire.DescribeCluster, reply func(any, error)) {
		s.b.ClusterFor(s.caller, q, func(r wire.ClusterReply) { reply(r, nil) })
	}),
	"reassign": newHandler(func(s *session, q wire.Reassign, reply func(any, error)) {
		var to []service.BrokerID
		for _, id := range q.Replicas {
			to = append(to, service.BrokerID(id))
		}
		s.b.service.Reassign(service.Partition{Topic: q.Topic, ID: q.Partition}, to, replyEmpty(reply))
	}),
	"change_member": newHandler(func(s *session, q wire.ChangeMember, reply func(any, error)) {
		kinds := map[string]controller.MemberChangeKind{
			"add": controller.AddBroker, "give_vote": controller.GiveVote, "take_vote": controller.TakeVote, "remove": controller.RemoveBroker,
		}
		kind, ok := kinds[q.Change]
		if !ok {
			reply(nil, badRequest("unknown membership change %q; use add, give_vote, take_vote or remove", q.Change))
			return
		}
		if kind == controller.AddBroker && !isAddress(q.Address) {
			reply(nil, badRequest("invalid address %q for broker %d; it must be host:port", q.Address, q.Broker))
			return
		}
		s.b.service.ChangeMember(controller.MemberChange{Broker: service.BrokerID(q.Broker), Kind: kind, Address: q.Address}, replyEmpty(reply))
	}),
	"list_users": newMetadataHandler(func(s *session, _ wire.Empty, reply func(any, error)) {
		image := s.b.service.Image()
		r := wire.ListUsersReply{Users: []wire.User{}}
		for _, name := range image.Users() {
			u := wire.User{Name: name}
			for _, m := range metadata.Mechanisms {
				if _, ok := image.User(name)[m]; ok {
					u.Mechanisms = append(u.Mechanisms, string(m))
				}
			}
			r.Users = append(r.Users, u)
		}
		reply(r, nil)
	}),
	"set_password": newHandler(setPassword),
	"delete_user": newMetadataHandler(func(s *session, q wire.DeleteUser, reply func(any, error)) {
		change := controller.UserChange{Name: q.Name, Credentials: map[metadata.Mechanism]*metadata.Credential{}}
		for m := range s.b.service.Image().User(q.Name) {
			change.Credentials[m] = nil
		}
		if len(change.Credentials) == 0 {
			reply(nil, badRequest("user %q does not exist", q.Name))
			return
		}
		s.b.service.ChangeUser(change, replyEmpty(reply))
	}),
	"list_rules": newMetadataHandler(func(s *session, _ wire.Empty, reply func(any, error)) {
		r := wire.ListRulesReply{Rules: []wire.Rule{}}
		for _, rule := range s.b.service.Image().Rules() {
			r.Rules = append(r.Rules, toWireRule(rule))
		}
		reply(r, nil)
	}),
	"change_rules": newHandler(func(s *session, q wire.ChangeRules, reply func(any, error)) {
		s.b.service.ChangeAccess(controller.AccessChange{Add: fromWireRules(q.Add), Remove: fromWireRules(q.Remove)}, replyEmpty(reply))
	}),
	"list_quotas": newMetadataHandler(func(s *session, _ wire.Empty, reply func(any, error)) {
		r := wire.ListQuotasReply{Quotas: []wire.Quota{}}
		for _, quota := range s.b.service.Image().Quotas() {
			if quota.Entity.Address != nil {
				continue // skip per-IP connection quotas, because this response can only describe byte-rate quotas
			}
			r.Quotas = append(r.Quotas, wire.Quota{
				User: quota.Entity.User, Client: quota.Entity.Client,
				Produce: int64(quota.Limits[metadata.ProducerByteRate]), Consume: int64(quota.Limits[metadata.ConsumerByteRate]),
			})
		}
		reply(r, nil)
	}),
	"set_quota": newHandler(func(s *session, q wire.Quota, reply func(any, error)) {
		change := controller.QuotaChange{Entity: metadata.QuotaEntity{User: q.User, Client: q.Client}, Limits: map[string]*float64{}}
		for name, limit := range map[string]int64{metadata.ProducerByteRate: q.Produce, metadata.ConsumerByteRate: q.Consume} {
			change.Limits[name] = nil
			if limit != 0 {
				change.Limits[name] = new(float64(limit))
			}
		}
		s.b.service.ChangeQuota(change, replyEmpty(reply))
	}),
	"failover": newHandler(handleFailover),
	"catch_up": newHandler(func(s *session, q wire.PartitionRequest, reply func(any, error)) {
		s.b.service.CatchUp(partitionOf(q), replyEmpty(reply))
	}),
	"recover": newHandler(func(s *session, q wire.PartitionRequest, reply func(any, error)) {
		s.b.service.Recover(partitionOf(q), replyEmpty(reply))
	}),
}

// Metadata describes the cluster as this broker sees it; names restricts it to some topics.
//
// Errors: failure.UnknownTopic.
func (b *Server) Metadata(names ...string) (wire.MetadataReply, error) {
	m := wire.MetadataReply{
		Controller: b.service.Controller(), ControllerID: wire.BrokerID(b.service.ControllerID()), Brokers: b.Brokers(), Topics: []wire.Topic{},
	}
	topics, err := b.service.Topics(names...)
	for _, t := range topics {
		m.Topics = append(m.Topics, toWireTopic(t))
	}
	return m, err
}

// Brokers lists the brokers, as this one sees them.
func (b *Server) Brokers() []wire.Broker {
	var out []wire.Broker
	for _, s := range b.service.Brokers() {
		out = append(out, wire.Broker{ID: wire.BrokerID(s.ID), Address: b.AddressOf(s.ID), Alive: s.Alive})
	}
	return out
}

// CreateTopic creates a topic; see service.Service.CreateTopic for the errors.
func (b *Server) CreateTopic(q wire.CreateTopic, done func(wire.Topic, error)) {
	spec := controller.TopicSpec{
		Name: q.Name, Partitions: q.Partitions, Replication: q.Replication, Partitioner: q.Partitioner, Settings: q.Settings, Copied: q.Copied,
	}
	b.service.CreateTopic(spec, func(t *metadata.Topic, err error) {
		if err != nil {
			done(wire.Topic{}, err)
			return
		}
		done(toWireTopic(t), nil)
	})
}

// Cluster summarizes the state of the controller, the brokers and any unhealthy partitions.
func (b *Server) Cluster(done func(wire.ClusterReply)) {
	b.service.Cluster(func(c service.ClusterStatus) {
		r := wire.ClusterReply{
			Controller: c.Controller, ControllerID: wire.BrokerID(c.Active), Broker: wire.BrokerID(b.cfg.ID), Brokers: []wire.ClusterBroker{},
			Leaderless: toWirePartitions(c.Leaderless), UnderReplicated: toWirePartitions(c.UnderReplicated),
			UnderMinISR: toWirePartitions(c.UnderMinISR), FailedLeaders: toWirePartitions(c.FailedLeaders), Moving: []wire.Move{},
		}
		if q := c.Quorum; q != nil && q.Formed {
			r.Cluster, r.Term, r.Committed, r.Applied, r.Unclean = q.Cluster.String(), int64(q.Term), int64(q.Committed), int64(q.Applied), int64(q.UncleanElections)
		}
		for _, m := range c.Moving {
			r.Moving = append(r.Moving, wire.Move{
				Topic: m.Partition.Topic, Partition: m.Partition.ID, From: toWireIDs(m.From), To: toWireIDs(m.To), Done: toWireIDs(m.Done),
			})
		}
		for _, o := range c.Brokers {
			lag := int64(-1)
			if o.HasLag {
				lag = o.Lag
			}
			r.Brokers = append(r.Brokers, wire.ClusterBroker{
				Kafka: b.service.Endpoint(o.ID, kafka.EndpointName),
				ID:    wire.BrokerID(o.ID), Address: b.AddressOf(o.ID), Alive: o.Alive, Fenced: o.Fenced, Role: o.Role.String(),
				Rack: o.Rack, Voter: o.Voter, Learner: o.Learner, Lag: lag, Leads: o.Leads, Replicas: o.Replicas,
			})
		}
		done(r)
	})
}

// Status describes a partition, asking each of its replicas.
//
// Errors: failure.UnknownTopic, failure.UnknownPartition.
func (b *Server) Status(p service.Partition, done func(wire.StatusReply, error)) {
	own := b.service.Size(p)
	b.service.PartitionStatus(p, func(st service.PartitionStatus, err error) {
		out := toWireStatus(st)
		out.Bytes = cmp.Or(st.Bytes, own)
		done(out, err)
	})
}

// DescribeGroup describes a consumer group, whichever broker coordinates it.
//
// Errors: see service.Service.DescribeGroup.
func (b *Server) DescribeGroup(name string, done func(wire.DescribeGroupReply, error)) {
	b.service.Coordinator().DescribeGroup(name, func(d coordinator.GroupDescription, err error) { done(toWireGroup(name, d), err) })
}

func listOffsets(s *session, q wire.ListOffsets, reply func(any, error)) {
	p := service.Partition{Topic: q.Topic, ID: q.Partition}
	s.b.service.ListOffset(p, service.Where(q.At), time.UnixMilli(q.Timestamp), func(offset int64, _ node.PartitionState, err error) {
		r := wire.ListOffsetsReply{Offset: offset}
		if err != nil || !q.Transaction || s.checkPermission(metadata.Read, metadata.TopicResource, q.Topic) != nil {
			reply(r, err)
			return
		}
		s.b.service.Coordinator().OldestTransaction(p, func(t *coordinator.OpenTransaction, err error) {
			if t != nil {
				r.Transaction = &wire.OpenTransaction{ProducerID: t.ProducerID}
				if t.TransactionalID != "" && s.checkPermission(metadata.Describe, metadata.TransactionResource, t.TransactionalID) == nil {
					r.Transaction.TransactionalID, r.Transaction.StartedMS = t.TransactionalID, t.Started.UnixMilli()
				}
			}
			reply(r, err)
		})
	})
}

func endTransaction(s *session, q wire.EndTransaction, reply func(any, error)) {
	id, p := q.Producer.TransactionalID, producerOf(q.Producer)
	if !q.BumpEpoch {
		s.b.service.Coordinator().FinishTransaction(id, p, q.Commit, replyEmpty(reply))
		return
	}
	s.b.service.Coordinator().FinishTransactionAndBump(id, p, q.Commit, func(next transaction.Producer, err error) {
		var r wire.EndTransactionReply
		if next != p {
			r.Producer = &wire.Producer{TransactionalID: id, ID: next.ID, Epoch: next.Epoch}
		}
		reply(r, err)
	})
}

func joinGroup(s *session, q wire.JoinGroup, reply func(any, error)) {
	r := group.Request{
		Member: q.Member, NewMember: q.NewMember, Instance: q.Instance, Topics: q.Topics, Assignor: q.Assignor, Owned: fromWirePartitions(q.Owned),
		SessionTimeout: time.Duration(q.SessionTimeoutMS) * time.Millisecond, RebalanceTimeout: time.Duration(q.RebalanceTimeoutMS) * time.Millisecond,
	}
	w := longPoll{s: s}
	cancel := s.b.service.Coordinator().Join(q.Group, r, func(g coordinator.GroupReply, err error) {
		w.complete()
		reply(wire.JoinGroupReply{Member: g.Member, Generation: g.Generation, CoordinatorEpoch: g.Epoch}, err)
	})
	w.park(cancel)
}

func memberRequest(kind group.Kind, q wire.MemberRequest) group.Request {
	return group.Request{Kind: kind, Member: q.Member, Instance: q.Instance, Generation: q.Generation}
}

func commitOffsets(s *session, q wire.CommitOffsets, reply func(any, error)) {
	if len(q.Settings) > 0 {
		changeGroupSettings(s, q, reply)
		return
	}

	offsets := map[service.Partition]int64{}
	epochs := map[service.Partition]int32{}
	for _, o := range q.Offsets {
		p := service.Partition{Topic: o.Topic, ID: o.Partition}
		offsets[p] = o.Offset
		if o.LeaderEpoch != nil {
			epochs[p] = *o.LeaderEpoch
		}
	}
	if q.Producer != nil {
		by := group.ClassicRequest{Member: q.Member, Instance: q.Instance, Generation: q.Generation}
		s.b.service.Coordinator().CommitPositions(q.Group, q.Producer.TransactionalID, producerOf(*q.Producer), by, offsets, epochs, replyEmpty(reply))
		return
	}
	if q.Member == "" && q.Reset && q.Share {
		for p, offset := range offsets {
			if offset < 0 || s.b.service.Image().Check(p) != nil || service.IsInternal(p.Topic) {
				reply(nil, badRequest("a share group cannot start at offset %d of %s", offset, p))
				return
			}
		}
		s.b.service.Coordinator().SetShared(q.Group, offsets, replyEmpty(reply))
		return
	}
	if q.Member == "" {
		s.b.service.Coordinator().SetOffsets(q.Group, offsets, epochs, q.Reset, replyEmpty(reply))
		return
	}
	if len(offsets) == 0 {
		reply(nil, badRequest("commit request contains no offsets"))
		return
	}
	r := group.Request{Kind: group.Commit, Member: q.Member, Instance: q.Instance, Generation: q.Generation, Offsets: offsets, Epochs: epochs}
	s.b.service.Coordinator().Group(q.Group, r, func(_ coordinator.GroupReply, err error) { reply(wire.Empty{}, err) })
}

// scramIterations is the PBKDF2 iteration count for new SCRAM credentials.
const scramIterations = 8192

// setPassword stores a SCRAM credential for each requested mechanism.
func setPassword(s *session, q wire.SetPassword, reply func(any, error)) {
	if n := len(q.Name); n == 0 || n > metadata.MaxUserName || !utf8.ValidString(q.Name) || strings.ContainsFunc(q.Name, unicode.IsControl) {
		reply(nil, badRequest("invalid user name %q: it must have 1 to %d bytes and no control characters", q.Name, metadata.MaxUserName))
		return
	}
	change := controller.UserChange{Name: q.Name, Credentials: map[metadata.Mechanism]*metadata.Credential{}}
	wanted := metadata.Mechanisms
	if len(q.Mechanisms) > 0 {
		wanted = nil
		for _, m := range q.Mechanisms {
			wanted = append(wanted, metadata.Mechanism(m))
		}
	}
	for _, m := range wanted {
		salt := make([]byte, 24)
		_, _ = rand.Read(salt) // cannot fail
		credential, err := metadata.NewCredential(m, q.Password, salt, scramIterations)
		if err != nil {
			reply(nil, badRequest("%v", err))
			return
		}
		change.Credentials[m] = &credential
	}
	s.b.service.ChangeUser(change, replyEmpty(reply))
}

// Storage describes this broker's disk and replicas.
func (b *Server) Storage() wire.BrokerStorage {
	r := wire.BrokerStorage{Broker: wire.BrokerID(b.cfg.ID), Replicas: []wire.StoredReplica{}}
	r.DiskBytes, r.FreeBytes = b.kafka.Volume()
	sizes := maps.Collect(b.service.Sizes())
	for p, st := range b.service.Replicas() {
		r.Replicas = append(r.Replicas, wire.StoredReplica{
			Topic: p.Topic, Partition: p.ID, Bytes: sizes[p], LogStartOffset: st.LogStartOffset, HighWatermark: st.HighWatermark,
		})
	}
	return r
}
