package stage

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// Active returns the active controller according to a majority of the brokers, or 0 if there is none.
func (s *Stage) Active() BrokerID {
	for _, b := range s.brokers {
		votes := 0
		for _, o := range s.brokers {
			if o.up && o.service.ControllerID() == b.id {
				votes++
			}
		}
		if b.up && votes > len(s.brokers)/2 {
			return b.id
		}
	}
	return 0
}

// adminService returns the active controller, to which administrative requests are sent. If no majority of brokers
// agrees on a controller, it asks the first running broker which one to use.
func (s *Stage) adminService() *service.Service {
	if id := s.Active(); id != 0 {
		return s.Service(id)
	}
	for _, b := range s.brokers {
		if b.up {
			if id := b.service.ControllerID(); id > 0 && s.Up(id) {
				return s.Service(id)
			}
			return b.service
		}
	}
	return s.Service(1)
}

// CreateTopic creates a topic and waits until all its replicas are in sync. It panics at once if the topic is invalid
// or exists, and after a minute of virtual time if the cluster is unable to create it.
func (s *Stage) CreateTopic(name string, partitions, replication int) {
	if replication > len(s.brokers) {
		panic(fmt.Sprintf("stage: cannot create topic %q with replication factor %d on %d brokers; raise Options.Brokers", name, replication, len(s.brokers)))
	}
	if replication < 0 {
		panic(fmt.Sprintf("stage: cannot create topic %q: replication factor %d is negative", name, replication))
	}
	if service.IsInternal(name) {
		panic(fmt.Sprintf("stage: cannot create topic %q: the name is reserved for an internal topic", name))
	}
	spec := controller.TopicSpec{Name: name, Partitions: partitions, Replication: replication, Settings: s.opt.Settings}
	probe := spec
	probe.Partitioner = "murmur2" // validation needs an explicit partitioner, so fill in the default
	if err := s.adminService().CheckTopic(probe); err != nil {
		panic(fmt.Sprintf("stage: cannot create topic %q: %v", name, err))
	}
	goal := fmt.Sprintf("topic %q to be created", name)
	if len(s.opt.Racks) > 0 { // the controller places replicas only on the brokers that it has admitted
		s.await(goal, func() bool {
			return !slices.ContainsFunc(s.brokers, func(b *broker) bool { return b.up && !s.isServing(b) })
		})
	}
	for end := s.now.Add(s.waitLimit()); ; s.Run(50 * time.Millisecond) {
		answered, err := false, error(nil)
		s.adminService().CreateTopic(spec, func(_ *metadata.Topic, e error) {
			answered, err = true, e
		})
		s.await(goal, func() bool { return answered })
		if err == nil {
			break
		}
		// Retry every error until the deadline. Even "replication factor too large" can go away as more brokers register.
		if s.now.After(end) {
			panic(s.timeoutMessage(fmt.Sprintf("the controller, which cannot create topic %q (%v)", name, err)))
		}
	}
	next := 0 // each check starts at the partition that failed the previous one
	s.await(goal+" on every running broker, with all replicas in sync", func() bool {
		for _, b := range s.brokers {
			if b.up && b.service.Image().Topic(name) == nil {
				return false
			}
		}
		for range partitions {
			if len(s.leaderStatus(Partition{Topic: name, ID: next}).ISR) < replication {
				return false
			}
			next = (next + 1) % partitions
		}
		return true
	})
	s.rememberTopics()
	s.Run(20 * time.Millisecond) // let each follower's first fetch reach its leader
	s.pause(s.opt.SessionTimeout)
}

// Change is the result of an asynchronous request to change a topic setting; see [Stage.Configure].
type Change struct {
	Done bool // the controller has responded
	Err  error
}

// Configure asks the controller to change a topic setting, and does not wait for the response.
func (s *Stage) Configure(topic, setting, value string) *Change {
	s.warnIfUnknown(Partition{Topic: topic})
	admin := s.adminService()
	if !s.Up(admin.ID()) {
		return &Change{Done: true, Err: fmt.Errorf("stage: cannot change %s: all brokers are down", setting)}
	}
	c := &Change{}
	admin.ChangeTopic(controller.TopicChange{Name: topic, Settings: map[string]*string{setting: &value}}, func(err error) { c.Done, c.Err = true, err })
	return c
}

// Failover requests a new leader for a partition whose leader has failed, and waits for the result. Use it when
// Options.Controller is "manual", which has no automatic failover.
func (s *Stage) Failover(p service.Partition) error {
	s.warnIfUnknown(p)
	done, err := false, error(nil)
	s.adminService().Failover(p, func(_ controller.FailoverResult, e error) { done, err = true, e })
	s.await("the failover", func() bool { return done }, p)
	return err
}

// leaderStatus returns a partition's state as its leader sees it. If several running brokers claim to be the leader,
// the highest leader epoch wins.
func (s *Stage) leaderStatus(p service.Partition) (best struct {
	Leader   BrokerID
	Replicas []BrokerID
	ISR      []BrokerID
	High     int64
}) {
	epoch := int32(-1)
	for _, b := range s.brokers {
		if !b.up {
			continue
		}
		if st, err := b.service.ReplicaStatus(p); err == nil && st.Role == replica.Leader && st.Assignment.LeaderEpoch > epoch {
			epoch = st.Assignment.LeaderEpoch
			best.Leader, best.Replicas, best.ISR, best.High = b.id, st.Assignment.Replicas, st.Assignment.ISR, st.HighWatermark
		}
	}
	return best
}

// Leader returns a partition's leader, or 0 if there is none. If several running brokers claim to be the leader, the
// highest leader epoch wins.
func (s *Stage) Leader(p service.Partition) BrokerID {
	s.checkPartition(p)
	return s.leaderStatus(p).Leader
}

// ISR returns a partition's in-sync replicas according to its leader, or nil while it has no leader.
func (s *Stage) ISR(p service.Partition) []BrokerID {
	s.checkPartition(p)
	st := s.leaderStatus(p)
	if st.Leader == 0 && !s.polling && s.describeUnknown(p) == "" {
		s.warn("ISR is empty because %v has no leader to report it; wait for one with UntilLed", p)
	}
	return st.ISR
}
