package quorum

import (
	"io"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// A new cluster is bootstrapped by the broker with the lowest id, called the founder:
//
//  1. Every other broker sends the founder a Meet message, which says that the sender belongs to no cluster yet.
//  2. The founder generates the cluster id. The brokers with the controller role become the initial Raft voters.
//  3. The founder sends the cluster id and the voters to all brokers in a Form message, and retries until all have
//     persisted them. Only then does the founder take part in Raft elections.

func (c *Controller) isFounder() bool { return c.cfg.Brokers[0] == c.cfg.ID }

// advanceBootstrap sends the next bootstrap messages, if this broker has not joined a cluster yet.
func (c *Controller) advanceBootstrap() {
	switch {
	case !c.broker.epochPersisted || c.self.formed():
		return
	case c.self.Forming:
		c.announceCluster()
	default:
		c.sendMeet(c.cfg.Brokers...)
		c.createCluster()
	}
}

// sendMeet introduces this broker to the given brokers, with a Meet message that holds its cluster id, Raft id and
// role.
func (c *Controller) sendMeet(to ...replica.BrokerID) {
	cluster := c.self.Cluster
	if c.self.Forming {
		cluster = topic.ID{}
	}
	for _, id := range to {
		if id != c.cfg.ID {
			c.emit(controller.Send{To: id, Message: controller.Meet{Cluster: cluster, Member: c.self.Member, Role: c.cfg.Role}})
		}
	}
}

// createCluster generates the cluster id and the initial voter set, once all brokers have reported that they belong to
// no cluster. Only the broker with the lowest id does this.
//
// A majority would not do. A founder that has lost its disk could then start a second cluster with
// other empty brokers, beside the one that has the data.
func (c *Controller) createCluster() {
	if !c.isFounder() {
		return
	}
	var voters, learners []uint64
	count := func(member uint64, role metadata.Role) {
		if role.Decides() {
			voters = append(voters, member)
		} else {
			learners = append(learners, member)
		}
	}
	count(c.self.Member, c.cfg.Role)
	for _, id := range c.cfg.Brokers[1:] {
		m, ok := c.introductions[id]
		if !ok || m.Cluster != (topic.ID{}) {
			if c.now.After(c.startedAt.Add(2 * c.sessionTimeout())) {
				c.warnOnce("waiting for broker %d: bootstrapping a new cluster requires all brokers", id)
			}
			return
		}
		count(m.Member, m.Role)
	}
	if len(voters) == 0 {
		c.warnOnce("cannot bootstrap the cluster: none of the brokers %v is a voter; "+
			"give at least one the role %s (LOGBOOK_ROLES)",
			c.cfg.Brokers, metadata.DecidesOnly)
		return
	}
	var cluster topic.ID
	if _, err := io.ReadFull(c.cfg.Random, cluster[:]); err != nil {
		c.warnOnce("cannot generate the cluster id: %v", err)
		return
	}
	c.self.Cluster, c.self.Voters, c.self.Learners, c.self.Forming = cluster, voters, learners, true
	clear(c.introductions)
	c.persistIdentity(c.announceCluster)
}

// persistIdentity writes this broker's Raft id, the cluster id and the initial voters to disk, and then calls done.
func (c *Controller) persistIdentity(done func()) {
	c.enqueueWrite(func() ([]record.Record, bool) { return []record.Record{encode(keyIdentity, c.self)}, false }, done)
}

// announceCluster sends the cluster id and initial voters to the brokers that have not confirmed them, and ends the
// bootstrap once all have.
func (c *Controller) announceCluster() {
	// The cluster id must be durable before it is announced, so do nothing while a disk write is in progress.
	if c.storing {
		return
	}
	all := true
	for _, member := range slices.Concat(c.self.Voters, c.self.Learners) {
		id := brokerOf(member)
		if m, ok := c.introductions[id]; id != c.cfg.ID && (!ok || m.Cluster != c.self.Cluster) {
			all = false
			c.emit(controller.Send{To: id, Message: c.formMessage()})
		}
	}
	if all {
		c.self.Forming = false
		c.persistIdentity(c.joinCluster)
	}
}

func (c *Controller) formMessage() controller.Form {
	return controller.Form{Cluster: c.self.Cluster, Voters: c.self.Voters, Learners: c.self.Learners}
}

// joinCluster starts the Raft node of a broker that has just joined a cluster.
func (c *Controller) joinCluster() {
	if err := c.startRaft(&recoveredState{identity: c.self}); err != nil {
		c.stopMember(err)
	}
	c.resetElectionTimer()
	if c.isFounder() {
		// The founder joins last, so all voters are ready. Start the first Raft election immediately.
		c.electAt = c.now
		c.tickRaft()
	}
}

func (c *Controller) handleMeet(from replica.BrokerID, q controller.Meet) {
	_, known := c.image.Broker(from)
	switch {
	case !slices.Contains(c.cfg.Brokers, from) && !known || brokerOf(q.Member) != from:
	case !c.self.formed():
		if q.Cluster != (topic.ID{}) && c.self.Forming && q.Cluster != c.self.Cluster {
			c.warnOtherCluster(from, q.Cluster)
		}
		_, again := c.introductions[from]
		c.introductions[from] = q
		if !again || c.self.Forming {
			c.advanceBootstrap() // this may be the last broker that the bootstrap was waiting for
		}
	case q.Cluster == (topic.ID{}):
		c.admitMember(from, q)
	case q.Cluster != c.self.Cluster:
		c.warnOtherCluster(from, q.Cluster)
	}
}

func (c *Controller) handleForm(from replica.BrokerID, q controller.Form) {
	switch {
	case !c.broker.epochPersisted || c.self.Forming || q.Cluster == (topic.ID{}) || !slices.Contains(c.cfg.Brokers, from):
	case c.self.formed():
		if q.Cluster != c.self.Cluster {
			c.warnOtherCluster(from, q.Cluster)
			return
		}
		c.sendMeet(from)
	case len(c.writes) == 0:
		c.self.Cluster, c.self.Voters, c.self.Learners = q.Cluster, q.Voters, q.Learners
		c.persistIdentity(func() {
			c.joinCluster()
			c.sendMeet(from)
		})
	}
}

func (c *Controller) warnOtherCluster(id replica.BrokerID, cluster topic.ID) {
	c.warnOnce("ignoring broker %d: it belongs to cluster %s, not %s; check LOGBOOK_PEERS and its data directory",
		id, cluster, c.self.Cluster)
}

// admitMember adds a broker to the Raft configuration. It runs only on the active controller.
//
// A broker that lost its disk returns with a new Raft id, which takes the old id's place as voter or learner. The
// controller first waits for the old process to stop sending heartbeats, in case two processes were given the same
// broker id by mistake.
func (c *Controller) admitMember(from replica.BrokerID, q controller.Meet) {
	if slices.Contains(c.members(), q.Member) {
		c.emit(controller.Send{To: from, Message: c.formMessage()})
		return
	}
	if c.active == nil || c.active.proposed.Usable(from) {
		return
	}
	// If the broker was removed from the cluster earlier, first clear its Removed flag in the metadata. The broker
	// repeats its join request, so a later call adds it to the Raft configuration.
	if r, removed := c.active.proposed.Removed(from); removed {
		if memberOf(from, c.members()) != 0 {
			return // until tickMembers has dropped its former member, which has lost its vote
		}
		r.Removed = false
		c.proposeChange(func(*metadata.Image) ([]metadata.Record, error) {
			return []metadata.Record{{Broker: &r}}, nil
		}, func(error) {})
		return
	}
	join := confChange(raftpb.ConfChangeAddNode, q.Member)
	if !q.Role.Decides() || memberOf(from, c.conf.GetLearners()) != 0 {
		join = confChange(raftpb.ConfChangeAddLearnerNode, q.Member)
	}
	change := &raftpb.ConfChangeV2{Changes: []*raftpb.ConfChangeSingle{join}}
	for _, old := range c.members() {
		if brokerOf(old) == from {
			change.Changes = append(change.Changes, confChange(raftpb.ConfChangeRemoveNode, old))
		}
	}
	// The error can be ignored, because the broker repeats its request until it has joined.
	_ = c.node.ProposeConfChange(change)
}
