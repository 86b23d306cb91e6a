package coordinator

import (
	"hash/fnv"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// groupPartition returns the partition of GroupsTopic that a group belongs to.
func (s *Coordinator) groupPartition(name string) Partition {
	n := s.cfg.GroupPartitions
	if t := s.host.Image().Topic(GroupsTopic); t != nil {
		n = len(t.Partitions)
	}
	h := fnv.New32a()
	h.Write([]byte(name))
	return Partition{Topic: GroupsTopic, ID: int(h.Sum32() % uint32(n))}
}

// CheckGroup validates a group name.
func CheckGroup(name string) error {
	if err := group.CheckName(name); err != nil {
		return &failure.Error{Code: failure.BadRequest, Message: err.Error(), Err: err}
	}
	return nil
}

// checkGroupOrEmpty validates a group name, which may be empty. Java clients up to 2.1 commit offsets under the empty
// name if the application assigns partitions manually and sets no group ID.
func checkGroupOrEmpty(name string) error {
	if name == "" {
		return nil
	}
	return CheckGroup(name)
}

func checkTransactionalID(id string) error {
	if err := CheckGroup(id); err != nil {
		return fault.BadRequest("invalid transactional ID (the rules for group names apply): %v", err)
	}
	return nil
}

// FindCoordinator returns the broker that coordinates a group.
//
// Errors: BadRequest, NotCoordinator (retry on the broker that the error names), Unavailable.
func (s *Coordinator) FindCoordinator(name string, done func(BrokerID, error)) {
	s.shards.findCoordinator(name, CheckGroup, done)
}

// FindClassic is like FindCoordinator, but also accepts the empty group name, which old Kafka clients use.
func (s *Coordinator) FindClassic(name string, done func(BrokerID, error)) {
	s.shards.findCoordinator(name, checkGroupOrEmpty, done)
}

// FindTransaction returns the broker that coordinates a transactional ID.
//
// Errors: BadRequest, NotCoordinator, Unavailable.
func (s *Coordinator) FindTransaction(id string, done func(BrokerID, error)) {
	s.shards.findCoordinator(id, checkTransactionalID, done)
}

// findCoordinator looks up the broker that coordinates a group or transactional ID, and passes it to done. It creates
// the internal __groups topic if necessary.
func (c *shardSet) findCoordinator(name string, check func(string) error, done func(BrokerID, error)) {
	if err := check(name); err != nil {
		done(replica.None, c.s.host.Fail(err))
		return
	}
	found := func() {
		a, ok := c.s.host.Image().Assignment(c.s.groupPartition(name))
		if !ok || a.Leader == replica.None {
			done(replica.None, fault.Unavailable("the group has no coordinator at the moment"))
			return
		}
		done(a.Leader, nil)
	}
	if c.s.host.Image().Topic(GroupsTopic) != nil {
		found()
		return
	}
	spec := controller.TopicSpec{Name: GroupsTopic, Partitions: c.s.cfg.GroupPartitions}
	c.s.host.MakeTopic(spec, func(err error) {
		switch {
		case err == nil || fault.Is[*topic.ExistsError](err):
			found()
		case fault.Is[*failure.Error](err) && err.(*failure.Error).Code == failure.NotCoordinator:
			done(replica.None, err)
		default:
			done(replica.None, fault.Unavailable("cannot create the internal groups topic yet: %w", err))
		}
	})
}

// notCoordinator returns the error for a request that this broker cannot serve as coordinator. The code is
// NotCoordinator if another broker leads the __groups partition p, and Unavailable otherwise.
func (c *shardSet) notCoordinator(p Partition, err error) error {
	a, ok := c.s.host.Image().Assignment(p)
	if !ok {
		return fault.Unavailable("the internal groups topic does not exist yet; look up the coordinator again")
	}
	if a.Leader == c.s.cfg.ID || a.Leader == replica.None {
		if err == nil {
			return fault.Unavailable("the group coordinator is still loading; try again")
		}
		return fault.Unavailable("the group's coordinator is not ready: %w", err)
	}
	return &failure.Error{Code: failure.NotCoordinator, Leader: int32(a.Leader), LeaderEpoch: a.LeaderEpoch, Message: "another broker coordinates the group"}
}

// callCoordinator sends a request to the coordinator of a group or transactional ID. If that is this broker, it calls
// handleLocally instead.
func (s *Coordinator) callCoordinator(name string, handleLocally func(), request func(id uint64) Message, answer func(Message, error)) {
	a, ok := s.host.Image().Assignment(s.groupPartition(name))
	switch {
	case !ok || a.Leader == replica.None:
		answer(nil, fault.Unavailable("%q has no coordinator at the moment", name))
	case a.Leader == s.cfg.ID:
		handleLocally()
	default:
		s.host.Call(s.cfg.WriteTimeout, a.Leader, request, answer)
	}
}
