package controller

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// FirstAliveConfig configures FirstAlive.
type FirstAliveConfig struct {
	ID      replica.BrokerID
	Brokers []replica.BrokerID // all brokers, including this one

	HealthEvery    time.Duration // heartbeat interval
	FailAfter      int           // missed heartbeats after which a broker is considered dead; default 3
	RequestTimeout time.Duration // how long a topic change waits to reach the other brokers

	// LogPosition reports how up to date the local replica of a partition is: its last leader epoch and log end offset. ok
	// is false if the log is missing or unusable.
	LogPosition func(Partition) (s LogPosition, ok bool)
}

// FirstAlive is a controller without consensus or a central node. Brokers announce in their heartbeats
// which partitions they lead, and each broker works out every partition's leader for itself. The election rules are
// documented on the [FirstAliveElection] type. Any broker can create a topic, and announces it in its next heartbeat.
type FirstAlive struct {
	cfg      FirstAliveConfig
	image    *metadata.Image
	now      time.Time
	out      []Effect
	election *FirstAliveElection
	health   Health

	state       State // the state that this broker announces to its peers
	ackedGen    map[replica.BrokerID]uint64
	stateSeq    map[replica.BrokerID]uint64 // sequence number of the latest heartbeat to each peer that carried the State
	receivedGen map[replica.BrokerID]uint64 // generation of the latest State received from each peer
	updates     []*topicUpdate              // queued topic changes; the first is in progress
	propagating []*topicUpdate              // topic changes that are applied locally and await the peers' acknowledgements
	lastID      uint64
	warned      map[string]bool
	leaving     bool
}

// topicUpdate is a creation, change or deletion of a topic that is in progress on this broker.
type topicUpdate struct {
	id       uint64 // id of the admin command that requested the update, or 0 if a peer announced it
	createID uint64 // id of the pending request to create the topic's local replicas
	record   metadata.TopicRecord
	records  []metadata.Record
	gen      uint64 // generation of this broker's State that first included the update
	deadline time.Time
	// build, if set, computes the record when the update's turn comes, so that it builds on the
	// earlier updates. It returns nil if there is nothing to do.
	build func() (*metadata.TopicRecord, error)
}

// NewFirstAlive returns the controller for one broker, starting from the stored metadata image. It
// returns a *BrokerError if the list of brokers is invalid.
func NewFirstAlive(cfg FirstAliveConfig, image *metadata.Image) (*FirstAlive, error) {
	mind, err := NewFirstAliveElection(cfg.ID, cfg.Brokers, FirstAliveElectionOptions{FailAfter: cfg.FailAfter})
	if err != nil {
		return nil, err
	}
	c := &FirstAlive{
		cfg: cfg, image: image, election: mind, ackedGen: map[replica.BrokerID]uint64{}, receivedGen: map[replica.BrokerID]uint64{}, warned: map[string]bool{},
		stateSeq: map[replica.BrokerID]uint64{}, health: NewHealth(cfg.ID, cfg.Brokers, cfg.HealthEvery, mind.opt.FailAfter),
	}
	return c, nil
}

// Name returns the value of the LOGBOOK_CONTROLLER setting that selects this controller.
func (c *FirstAlive) Name() string { return "first-alive" }

// Image returns this broker's view of the cluster metadata.
func (c *FirstAlive) Image() *metadata.Image { return c.image }

// ControllerID returns None, because there is no active controller: every broker accepts admin commands.
func (c *FirstAlive) ControllerID() replica.BrokerID { return replica.None }

// Applied returns the applied offset of the cluster's metadata log. It is always 0, because this controller has
// no shared log.
func (c *FirstAlive) Applied() uint64 { return 0 }

// Alive reports whether the given broker is considered alive.
func (c *FirstAlive) Alive(id replica.BrokerID) bool { return c.election.alive[id] }

func (c *FirstAlive) beginInput(now time.Time) { c.now, c.out = now, nil }

func (c *FirstAlive) emit(e Effect) { c.out = append(c.out, e) }

// takeEffects applies and announces any new election results, and returns the effects that the broker must perform.
// Every event handler ends with it.
func (c *FirstAlive) takeEffects() []Effect {
	c.sendHeartbeats()
	for changes := c.election.Changes(); len(changes) > 0; changes = c.election.Changes() {
		for _, d := range changes {
			if slices.Contains(d.Assignment.Replicas, c.cfg.ID) {
				c.emit(d)
			}
		}
		c.image = c.image.WithAssignments(func(yield func(Partition, replica.Assignment) bool) {
			for _, d := range changes {
				if !yield(d.Partition, d.Assignment) {
					return
				}
			}
		})
		c.refreshState()
	}
	c.sendHeartbeats()
	c.completePropagated()
	out := c.out
	c.out = nil
	return out
}

// Start begins sending heartbeats and electing leaders for the stored topics.
func (c *FirstAlive) Start(now time.Time) []Effect {
	c.beginInput(now)
	// Start the generation at the current time, so that it exceeds every generation sent before a restart.
	c.state.Generation = uint64(max(1, now.UnixNano()))
	for _, name := range c.image.Topics() {
		c.trackTopic(c.image.Topic(name))
	}
	c.refreshState()
	return c.takeEffects()
}

// trackTopic includes a topic's partitions in the leader elections that this broker computes.
func (c *FirstAlive) trackTopic(t *metadata.Topic) {
	epochs := map[int]int32{}
	for i := range t.Partitions {
		if s, ok := c.cfg.LogPosition(Partition{Topic: t.Name, ID: i}); ok {
			epochs[i] = max(0, s.LastEpoch)
		}
	}
	c.election.SetLogPositions(c.cfg.ID, c.logPositions())
	c.election.AddTopic(t.Name, len(t.Partitions), t.Replication, epochs)
}

// logPositions returns the last leader epoch, log end offset and health of every local replica.
func (c *FirstAlive) logPositions() []LogPosition {
	var out []LogPosition
	for _, p := range c.image.ReplicasOn(c.cfg.ID) {
		s, ok := c.cfg.LogPosition(p)
		if !ok || c.leaving {
			s = LogPosition{Partition: p, Unusable: true, Transient: s.Transient && !c.leaving}
		}
		out = append(out, s)
	}
	return out
}

// refreshState rebuilds the state that this broker announces. If the peers need to learn of a change, it increments the
// state's generation.
func (c *FirstAlive) refreshState() {
	next := State{Generation: c.state.Generation, Leaving: c.leaving, Claims: c.election.Claims(), LogPositions: c.logPositions()}
	for _, name := range c.image.Topics() {
		next.Topics = append(next.Topics, *c.image.Topic(name).Record())
	}
	// Announce a tombstone for every topic ever deleted, so that a broker that missed the deletion cannot bring the topic
	// back. Tombstones are kept forever, because a peer can acknowledge one and then crash before storing it.
	// Each adds about 125 bytes, plus the topic's name and settings, to a state that must fit in 64 MiB.
	for _, name := range c.image.AllDeleted() {
		next.Topics = append(next.Topics, *c.image.Deleted(name))
	}
	if slices.EqualFunc(next.Claims, c.state.Claims, sameClaim) && slices.EqualFunc(next.Topics, c.state.Topics, sameTopic) &&
		next.Leaving == c.state.Leaving && !c.positionsChanged(next.LogPositions) {
		return
	}
	c.election.SetLogPositions(c.cfg.ID, next.LogPositions)
	next.Generation++
	c.state = next
	c.health.SendNow(c.now)
}

func sameTopic(a, b metadata.TopicRecord) bool {
	return a.Name == b.Name && a.ID == b.ID && max(a.Version, 1) == max(b.Version, 1) && a.Deleted == b.Deleted && a.Partitions == b.Partitions &&
		maps.Equal(a.Settings, b.Settings)
}

func sameClaim(a, b LeadershipClaim) bool {
	return a.Partition == b.Partition && a.LeaderEpoch == b.LeaderEpoch && slices.Equal(a.ISR, b.ISR)
}

// positionsChanged reports whether the log positions changed in a way that affects elections. Log end offsets matter only for
// leaderless partitions; under a leader they change constantly.
func (c *FirstAlive) positionsChanged(next []LogPosition) bool {
	return !slices.EqualFunc(next, c.state.LogPositions, func(a, b LogPosition) bool {
		return a.Partition == b.Partition && a.Unusable == b.Unusable && a.Transient == b.Transient && a.LastEpoch == b.LastEpoch &&
			(a.LogEndOffset == b.LogEndOffset || c.hasLeader(a.Partition))
	})
}

func (c *FirstAlive) hasLeader(p Partition) bool {
	a := c.election.parts[p]
	return a != nil && a.Leader != replica.None && a.LeaderEpoch > 0
}

// sendHeartbeats sends the heartbeats that are due, and counts missed responses.
func (c *FirstAlive) sendHeartbeats() {
	send, failed := c.health.Due(c.now)
	for _, id := range failed {
		c.election.Failed(id)
		if !c.election.alive[id] {
			// Reset the generation that this broker acknowledges to the dead peer. When the peer returns, it sees the
			// outdated acknowledgement and resends its state.
			c.receivedGen[id] = 0
		}
		if c.health.state[id].missed == 2 {
			c.emit(PeerUnreachable{id, "no response to heartbeats"})
		}
	}
	for _, id := range send {
		h := Heartbeat{Seq: c.health.state[id].seq}
		if c.ackedGen[id] != c.state.Generation {
			state := c.state
			h.State, c.stateSeq[id] = &state, h.Seq
		}
		c.emit(Send{id, h})
	}
}

// Leave starts a controlled shutdown. The broker reports all its replicas as unusable, so that other brokers take over
// leadership.
func (c *FirstAlive) Leave(now time.Time) []Effect {
	c.beginInput(now)
	c.leaving = true
	c.refreshState()
	return c.takeEffects()
}

// Left reports whether this broker's controlled shutdown is complete, meaning that all live peers have acknowledged
// it.
func (c *FirstAlive) Left() bool {
	return c.leaving && !slices.ContainsFunc(c.health.peers, func(id replica.BrokerID) bool {
		return c.election.alive[id] && c.ackedGen[id] < c.state.Generation
	})
}

// Tick does the periodic work, such as sending the heartbeats that are due.
func (c *FirstAlive) Tick(now time.Time) []Effect {
	c.beginInput(now)
	if len(c.health.peers) > 0 {
		c.refreshState()
	}
	return c.takeEffects()
}

// Next returns the earliest timer deadline, or the zero time if there is none.
func (c *FirstAlive) Next() time.Time {
	next := c.health.Next()
	for _, t := range c.propagating {
		next = Earlier(next, t.deadline)
	}
	return next
}

// Unreachable handles a lost connection to peer. It does not mark the peer as dead; only missed heartbeats do.
func (c *FirstAlive) Unreachable(now time.Time, peer replica.BrokerID, _ string) []Effect {
	c.beginInput(now)
	// The peer may have restarted and lost this broker's State. Forget its acknowledgement, so that the State is
	// resent.
	delete(c.ackedGen, peer)
	return c.takeEffects()
}

// Step handles a heartbeat or a heartbeat response from another broker.
func (c *FirstAlive) Step(now time.Time, from replica.BrokerID, m Message) []Effect {
	c.beginInput(now)
	if c.health.state[from] == nil {
		return nil
	}
	c.health.Heard(from)
	switch q := m.(type) {
	case Heartbeat:
		if s := q.State; s != nil && s.Generation >= c.receivedGen[from] {
			c.receivedGen[from] = s.Generation
			c.applyPeerState(from, s)
		}
		c.emit(Send{from, HeartbeatAck{Seq: q.Seq, Generation: c.receivedGen[from]}})
	case HeartbeatAck:
		// Generations start from the clock, so they go backward if this broker restarts with its clock set back. Peers
		// ignore older generations, so skip past the one that the peer last saw.
		if q.Generation > c.state.Generation {
			c.state.Generation = q.Generation + 1
		}
		c.ackedGen[from] = q.Generation
		// A peer that runs another type of controller ignores the State. Resending it at once would be a busy loop.
		ignored := q.Generation == 0 && q.Seq == c.stateSeq[from]
		if q.Generation != c.state.Generation && !ignored {
			c.health.state[from].next = c.now
		}
	}
	if c.receivedGen[from] > 0 {
		c.election.Answered(from)
	}
	return c.takeEffects()
}

// applyPeerState applies the state in another broker's heartbeat.
func (c *FirstAlive) applyPeerState(from replica.BrokerID, s *State) {
	for _, t := range s.Topics {
		c.mergeTopic(from, t)
	}
	c.election.Leaving(from, s.Leaving)
	c.election.SetLogPositions(from, s.LogPositions)
	c.election.Heard(from, s.Claims)
}

// mergeTopic applies a peer's topic record if it is newer. If disconnected brokers created the same topic name twice,
// TopicRecord.Supersedes picks the winner.
func (c *FirstAlive) mergeTopic(from replica.BrokerID, t metadata.TopicRecord) {
	queued := func(u *topicUpdate) bool { return u.record.Name == t.Name && !replaces(&t, &u.record) }
	if !c.isNews(&t) || slices.ContainsFunc(c.updates, queued) {
		return
	}
	if old := c.image.Topic(t.Name); old != nil && old.ID != t.ID && old.Version == max(t.Version, 1) {
		c.emit(Warn{fmt.Sprintf("broker %d created a conflicting topic %q while disconnected (with %d partitions; the local one has %d); "+
			"adopting that broker's definition; where replicas diverge, the leader's log is kept",
			from, t.Name, t.Partitions, len(old.Partitions))})
	}
	spec := TopicSpec{Name: t.Name, ID: t.ID, Partitions: t.Partitions, Replication: t.Replication, Partitioner: t.Partitioner, Settings: t.Settings}
	if CheckTopic(new(metadata.Image), spec) == nil && checkReplication(t.Replication, c.cfg.Brokers) == nil {
		c.enqueueUpdate(&topicUpdate{record: t, build: func() (*metadata.TopicRecord, error) {
			if !c.isNews(&t) {
				return nil, nil
			}
			return &t, nil
		}})
	}
}

// isNews reports whether a peer's topic record should replace what this broker has stored.
func (c *FirstAlive) isNews(t *metadata.TopicRecord) bool {
	if old := c.image.Topic(t.Name); old != nil {
		return replaces(t, old.Record())
	}
	tombstone := c.image.Deleted(t.Name)
	return tombstone == nil || replaces(t, tombstone)
}

func replaces(t, old *metadata.TopicRecord) bool { return !sameTopic(*old, *t) && t.Supersedes(old) }

var errPlacement = &BrokerError{"the first-alive controller does not support explicit replica assignments"}

// CreateTopic starts creating a topic. The result is reported asynchronously, under the given request id.
func (c *FirstAlive) CreateTopic(now time.Time, id uint64, spec TopicSpec) []Effect {
	c.beginInput(now)
	err := CheckTopic(c.image, spec)
	if err == nil && spec.Replicas != nil {
		err = errPlacement
	}
	if err == nil {
		err = checkReplication(spec.Replication, c.cfg.Brokers)
	}
	switch {
	case err != nil:
	case slices.ContainsFunc(c.updates, func(n *topicUpdate) bool { return n.record.Name == spec.Name }):
		err = &topic.ExistsError{Name: spec.Name}
	}
	if err != nil {
		c.emit(Done{ID: id, Err: err})
		return c.takeEffects()
	}
	c.enqueueUpdate(&topicUpdate{id: id, record: *spec.Record(c.image)})
	return c.takeEffects()
}

// ChangeTopic starts altering or deleting a topic. The result is reported asynchronously, under the given request id.
func (c *FirstAlive) ChangeTopic(now time.Time, id uint64, change TopicChange) []Effect {
	c.beginInput(now)
	build := func() (*metadata.TopicRecord, error) {
		r, err := change.Record(c.image)
		if err == nil && change.Replicas != nil {
			err = errPlacement
		}
		return r, err
	}

	// A broker that has just started may lack the changes that the others made without it.
	unheard := func(peer replica.BrokerID) bool { return c.Alive(peer) && c.receivedGen[peer] == 0 }
	if len(change.Edits) > 0 && slices.ContainsFunc(c.health.peers, unheard) {
		c.emit(Done{ID: id, Err: errUnheard})
	} else {
		c.enqueueUpdate(&topicUpdate{id: id, record: metadata.TopicRecord{Name: change.Name}, build: build})
	}
	return c.takeEffects()
}

var errUnheard = fault.New(failure.Unavailable, 0,
	"controller: cannot edit a list before the other brokers have sent their topics; try again")

func (c *FirstAlive) enqueueUpdate(t *topicUpdate) {
	c.updates = append(c.updates, t)
	if len(c.updates) == 1 {
		c.startNextUpdate()
	}
}

// startNextUpdate starts the first queued topic update. It asks the broker to remove the replicas of a deleted or
// replaced topic, and to create any new replicas.
func (c *FirstAlive) startNextUpdate() {
	if len(c.updates) == 0 {
		return
	}
	t := c.updates[0]
	if t.build != nil {
		r, err := t.build()
		if r == nil || err != nil {
			c.finishUpdate(t, err)
			return
		}
		t.record = *r
	}

	old := c.image.Topic(t.record.Name)
	if old != nil && (t.record.Deleted || old.ID != t.record.ID && t.record.Version > old.Version) {
		c.out = append(c.out, Removed(old, &t.record, c.cfg.ID)...)
		c.election.RemoveTopic(old.Name)
		old = nil
	}
	var mine []int
	for i := range t.record.Partitions {
		// Create no replica for a deleted topic, or for a partition that this broker already stores.
		if t.record.Deleted || old != nil && i < len(old.Partitions) && slices.Contains(old.Partitions[i].Replicas, c.cfg.ID) {
			continue
		}
		if slices.Contains(AssignReplicas(t.record.Name, i, t.record.Replication, c.cfg.Brokers), c.cfg.ID) {
			mine = append(mine, i)
		}
	}
	c.lastID++
	t.createID = c.lastID
	c.emit(MakeReplicas{ID: t.createID, Topic: t.record.Name, Partitions: mine})
}

// ReplicasMade is called when the broker has finished creating a topic's replica logs. On success, it asks the broker
// to persist the topic's metadata.
func (c *FirstAlive) ReplicasMade(now time.Time, id uint64, err error) []Effect {
	c.beginInput(now)
	if len(c.updates) == 0 || c.updates[0].createID != id {
		return c.takeEffects()
	}
	t := c.updates[0]
	if err != nil {
		c.finishUpdate(t, err)
		return c.takeEffects()
	}
	for _, b := range c.cfg.Brokers {
		t.records = append(t.records, metadata.Record{Broker: &metadata.BrokerRecord{ID: b}})
	}
	t.records = append(t.records, metadata.Record{Topic: &t.record})
	old := c.image.Topic(t.record.Name)
	for i := range t.record.Partitions {
		if t.record.Deleted || old != nil && old.ID == t.record.ID && i < len(old.Partitions) {
			continue
		}
		replicas := AssignReplicas(t.record.Name, i, t.record.Replication, c.cfg.Brokers)
		t.records = append(t.records, Assigned(t.record.ID, Partition{Topic: t.record.Name, ID: i}, replica.Assignment{
			Version: 1, Replicas: replicas, ISR: slices.Sorted(slices.Values(replicas)),
		}))
	}
	c.emit(Persist{Records: t.records})
	return c.takeEffects()
}

// Persisted is called when the broker has finished writing a topic change to disk. On success, it applies the change
// to the metadata image.
func (c *FirstAlive) Persisted(now time.Time, err error) []Effect {
	c.beginInput(now)
	t := c.updates[0]
	next := c.image
	if err == nil {
		next, err = c.image.Apply(t.records...)
	}
	if err == nil {
		c.image = next
		if created := c.image.Topic(t.record.Name); created != nil {
			c.trackTopic(created)
		}
		c.refreshState()
	}
	c.finishUpdate(t, err)
	return c.takeEffects()
}

// finishUpdate ends this broker's work on a topic update. A successful admin request is answered later, when the
// update has reached the other brokers.
func (c *FirstAlive) finishUpdate(t *topicUpdate, err error) {
	c.updates = c.updates[1:]
	switch {
	case err != nil && t.id == 0:
		c.emit(Warn{fmt.Sprintf("cannot create local replicas of topic %q, which another broker created: %v", t.record.Name, err)})
	case err != nil:
		c.emit(Done{ID: t.id, Err: err})
	case t.id != 0:
		t.gen, t.deadline = c.state.Generation, c.now.Add(c.cfg.RequestTimeout)
		c.propagating = append(c.propagating, t)
	}
	c.startNextUpdate()
}

// completePropagated responds to the topic commands whose change has reached all live brokers, or that have timed out.
// A broker that is down learns of the change when it returns.
func (c *FirstAlive) completePropagated() {
	c.propagating = slices.DeleteFunc(c.propagating, func(t *topicUpdate) bool {
		for _, id := range c.health.peers {
			if c.election.alive[id] && c.ackedGen[id] < t.gen && c.now.Before(t.deadline) {
				return false
			}
		}
		c.emit(Done{ID: t.id})
		return true
	})
}

// Propose requests an ISR change for a partition that this broker leads.
func (c *FirstAlive) Propose(now time.Time, p Partition, a replica.Assignment) []Effect {
	c.beginInput(now)
	if err := c.election.Propose(p, a); err != nil {
		c.emit(Reject{Partition: p, Version: a.Version, Why: err.Error()})
	}
	return c.takeEffects()
}

// Failover rejects an admin's request for a manual failover with ErrNoCommands, because this controller elects leaders
// automatically.
func (c *FirstAlive) Failover(now time.Time, id uint64, p Partition) []Effect {
	c.beginInput(now)
	c.emit(Done{ID: id, Err: ErrNoCommands})
	return c.takeEffects()
}

// ErrNoCommands means that the controller does not accept manual failover commands.
var ErrNoCommands = fault.New(failure.BadRequest, 0,
	"controller: the first-alive controller elects leaders automatically; use the manual controller for manual failover")
