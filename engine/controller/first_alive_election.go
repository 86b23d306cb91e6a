package controller

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"logbook/engine/replica"
)

// FirstAliveElection holds one broker's leader election state for FirstAlive. There is no
// consensus. Each broker's heartbeats claim the partitions that it leads, with their leader epochs and ISRs, and every
// broker applies the same rules:
//
//   - Replicas are derived from the topic name and the broker list, so all brokers agree on them.
//   - If several brokers claim a partition, the one that the most ISR members still follow wins, then the one with the
//     higher epoch. A leader that resumes after a pause loses, because its followers have moved to a later epoch.
//   - If no live broker claims a partition, a live replica takes over, preferably one from the last ISR. Candidates
//     are ranked by last epoch, log end offset and replica order. A replica with a corrupt, missing or unwritable log
//     never leads.
//   - A broker is presumed alive until it misses several consecutive heartbeats. Otherwise, every broker would elect
//     itself at startup.
//
// A network partition can cause split brain. When it heals, one leader steps down and loses its unreplicated records,
// even acknowledged ones. Brokers never share an epoch, so the divergence is detectable.
//
// FirstAliveElection has no I/O, goroutines or clock. The caller delivers the heartbeats.
type FirstAliveElection struct {
	id  replica.BrokerID
	opt FirstAliveElectionOptions

	brokers   []replica.BrokerID // sorted
	fails     map[replica.BrokerID]int
	heard     map[replica.BrokerID]bool
	alive     map[replica.BrokerID]bool
	leaving   map[replica.BrokerID]bool // brokers that are shutting down, and are therefore kept out of ISRs
	claims    map[replica.BrokerID]map[Partition]LeadershipClaim
	positions map[replica.BrokerID]map[Partition]LogPosition
	maxEpoch  map[Partition]int32           // highest leader epoch that any broker has claimed
	lastClaim map[Partition]LeadershipClaim // for each partition, the latest announcement by a broker that it is the leader
	parts     map[Partition]*replica.Assignment
	order     []Partition // all known partitions, sorted
	changes   []Decide    // leader and ISR changes that the Changes method has not returned yet
}

// FirstAliveElectionOptions configures failure detection for a FirstAliveElection. The zero value is usable.
type FirstAliveElectionOptions struct {
	// FailAfter is the number of consecutive missed heartbeats after which a broker is considered dead. The default is 3.
	FailAfter int
	// AssumeDead treats brokers as dead until their first heartbeat. It is a deliberate bug for teaching: at startup,
	// every broker elects itself leader of all its partitions.
	AssumeDead bool
}

// MaxEpoch is the maximum leader epoch.
const MaxEpoch = 1 << 30

// NewFirstAliveElection returns the initial leader election state for the broker with the given id. The brokers argument lists
// the whole cluster, whose membership is fixed.
func NewFirstAliveElection(id replica.BrokerID, brokers []replica.BrokerID, opt FirstAliveElectionOptions) (*FirstAliveElection, error) {
	sorted := slices.Sorted(slices.Values(brokers))
	if !slices.Contains(sorted, id) || len(slices.Compact(slices.Clone(sorted))) != len(sorted) || sorted[0] <= replica.None {
		return nil, &BrokerError{fmt.Sprintf("invalid broker list %v: ids must be positive and unique, and include this broker (%d)", brokers, id)}
	}
	if opt.FailAfter == 0 {
		opt.FailAfter = 3
	}
	c := &FirstAliveElection{
		id: id, opt: opt, brokers: sorted, fails: map[replica.BrokerID]int{}, heard: map[replica.BrokerID]bool{},
		alive: map[replica.BrokerID]bool{}, leaving: map[replica.BrokerID]bool{}, claims: map[replica.BrokerID]map[Partition]LeadershipClaim{},
		positions: map[replica.BrokerID]map[Partition]LogPosition{}, maxEpoch: map[Partition]int32{},
		lastClaim: map[Partition]LeadershipClaim{}, parts: map[Partition]*replica.Assignment{},
	}
	for _, b := range sorted {
		c.alive[b] = b == id || !opt.AssumeDead
		c.claims[b], c.positions[b] = map[Partition]LeadershipClaim{}, map[Partition]LogPosition{}
	}
	return c, nil
}

// AssignReplicas returns a partition's replicas, preferred leader first. They are consecutive brokers starting at
// index (FNV-1a(topic) + partition) mod len(brokers).
func AssignReplicas(topic string, partition, replication int, brokers []replica.BrokerID) []replica.BrokerID {
	if len(brokers) == 0 {
		return nil
	}
	h := fnv.New32a()
	h.Write([]byte(topic))
	start := (uint64(h.Sum32()) + uint64(partition)) % uint64(len(brokers))
	out := make([]replica.BrokerID, min(replication, len(brokers)))
	for i := range out {
		out[i] = brokers[(start+uint64(i))%uint64(len(brokers))]
	}
	return out
}

// AddTopic includes a topic's partitions in leader elections. The epochs map gives the last leader epoch in each local
// log, which any new epoch must exceed.
func (c *FirstAliveElection) AddTopic(name string, partitions, replication int, epochs map[int]int32) {
	for i := range partitions {
		p := Partition{Topic: name, ID: i}
		replicas := AssignReplicas(name, i, replication, c.brokers)
		if a := c.parts[p]; a != nil {
			// The partition already exists. Update its replica list, because another broker may have created the same topic
			// with a different replication factor.
			a.Replicas = replicas
			continue
		}
		c.maxEpoch[p] = max(c.maxEpoch[p], epochs[i])
		c.parts[p] = &replica.Assignment{Replicas: replicas}
		at, _ := slices.BinarySearchFunc(c.order, p, Partition.Compare)
		c.order = slices.Insert(c.order, at, p)
	}
	c.electAll()
}

// RemoveTopic forgets a topic that was deleted.
func (c *FirstAliveElection) RemoveTopic(name string) {
	mine := func(p Partition) bool { return p.Topic == name }
	c.order = slices.DeleteFunc(c.order, mine)
	maps.DeleteFunc(c.parts, func(p Partition, _ *replica.Assignment) bool { return mine(p) })
	maps.DeleteFunc(c.maxEpoch, func(p Partition, _ int32) bool { return mine(p) })
	maps.DeleteFunc(c.lastClaim, func(p Partition, _ LeadershipClaim) bool { return mine(p) })
	for _, id := range c.brokers {
		maps.DeleteFunc(c.claims[id], func(p Partition, _ LeadershipClaim) bool { return mine(p) })
		maps.DeleteFunc(c.positions[id], func(p Partition, _ LogPosition) bool { return mine(p) })
	}
	c.changes = slices.DeleteFunc(c.changes, func(d Decide) bool { return mine(d.Partition) })
}

// Assignment returns this broker's view of a partition.
func (c *FirstAliveElection) Assignment(p Partition) (replica.Assignment, bool) {
	a := c.parts[p]
	if a == nil {
		return replica.Assignment{}, false
	}
	return a.Clone(), true
}

// Changes returns the leader and ISR changes made since the last call.
func (c *FirstAliveElection) Changes() []Decide {
	out := c.changes
	c.changes = nil
	return out
}

// Claims returns the partitions that this broker claims to lead, in sorted order, each with its leader epoch and ISR.
func (c *FirstAliveElection) Claims() []LeadershipClaim {
	var out []LeadershipClaim
	for _, claim := range c.claims[c.id] {
		claim.ISR = slices.Clone(c.parts[claim.Partition].ISR)
		out = append(out, claim)
	}
	slices.SortFunc(out, func(a, b LeadershipClaim) int { return a.Partition.Compare(b.Partition) })
	return out
}

// SetLogPositions records the last leader epoch, log end offset and health of each replica on a broker, which may be this one.
// Elections use them to rank candidates.
func (c *FirstAliveElection) SetLogPositions(broker replica.BrokerID, logPositions []LogPosition) {
	if c.positions[broker] == nil {
		return
	}
	all := make(map[Partition]LogPosition, len(logPositions))
	for _, s := range logPositions {
		all[s.Partition] = s
	}
	old := c.positions[broker]
	c.positions[broker] = all
	if broker == c.id {
		// Rerun the elections, so that this broker stops leading any partition whose local log has failed.
		c.electAll()
		return
	}
	for _, p := range c.order {
		if all[p].Unusable && !old[p].Unusable {
			c.dropFromISR(broker, p)
		}
	}
}

// dropFromISR removes a follower whose log has failed from p's ISR, so that writes do not wait for it. The follower
// can rejoin once it fetches again. The call has no effect except on p's leader.
func (c *FirstAliveElection) dropFromISR(broker replica.BrokerID, p Partition) {
	a := c.parts[p]
	if a.Leader != c.id || !slices.Contains(a.ISR, broker) {
		return
	}
	next := a.Clone()
	next.ISR = slices.DeleteFunc(next.ISR, func(id replica.BrokerID) bool { return id == broker })
	c.setAssignment(p, a, next)
}

// Leaving records whether a broker is shutting down.
func (c *FirstAliveElection) Leaving(broker replica.BrokerID, leaving bool) {
	c.leaving[broker] = leaving
}

// isUnusable reports whether a broker has reported its replica of p as unusable.
func (c *FirstAliveElection) isUnusable(id replica.BrokerID, p Partition) bool {
	return c.positions[id][p].Unusable
}

// Heard handles a heartbeat from peer. It marks the peer as alive, replaces the list of partitions that the peer
// claims to lead, and reruns the elections.
func (c *FirstAliveElection) Heard(peer replica.BrokerID, claims []LeadershipClaim) {
	if peer == c.id || c.claims[peer] == nil {
		return
	}
	c.fails[peer], c.alive[peer], c.heard[peer] = 0, true, true
	c.claims[peer] = map[Partition]LeadershipClaim{}
	for _, claim := range claims {
		if claim.LeaderEpoch < 1 || claim.LeaderEpoch > MaxEpoch {
			continue // ignore a leadership claim whose leader epoch is out of range
		}
		c.claims[peer][claim.Partition] = claim
		c.recordClaim(claim)
		c.maxEpoch[claim.Partition] = max(c.maxEpoch[claim.Partition], claim.LeaderEpoch)
	}
	c.electAll()
}

// Failed counts a heartbeat that peer did not answer.
func (c *FirstAliveElection) Failed(peer replica.BrokerID) {
	if peer == c.id || c.claims[peer] == nil {
		return
	}
	c.fails[peer]++
	if c.fails[peer] >= c.opt.FailAfter {
		c.alive[peer], c.heard[peer] = false, true
		c.claims[peer] = map[Partition]LeadershipClaim{}
	}
	c.electAll()
}

// Answered records that peer replied to a heartbeat. It only resets the peer's count of missed heartbeats.
func (c *FirstAliveElection) Answered(peer replica.BrokerID) { c.fails[peer] = 0 }

// electAll computes the leader of each partition.
func (c *FirstAliveElection) electAll() {
	for _, p := range c.order {
		c.electLeader(p, c.parts[p])
	}
}

func (c *FirstAliveElection) electLeader(p Partition, a *replica.Assignment) {
	next := *a // shallow copy; the slices are never modified in place
	next.Leader, next.LeaderEpoch = c.winningClaim(p, a)
	if next.Leader == replica.None {
		next.Leader = c.bestCandidate(p, a.Replicas)
	}
	mine := c.claims[c.id]
	switch {
	case next.Leader != c.id:
		delete(mine, p)
		// Discard the local copy of the ISR. A follower takes the ISR from the leader's heartbeats.
		next.ISR = nil
		if next.Leader != replica.None {
			next.ISR = slices.Clone(c.claims[next.Leader][p].ISR)
		}
	case next.LeaderEpoch == 0:
		if !c.heardFromAll(a.Replicas) || !c.claimLeadership(p, &next) {
			next.Leader, next.ISR = replica.None, nil
			break
		}
		next.ISR = slices.DeleteFunc(c.liveBrokers(a.Replicas), func(id replica.BrokerID) bool { return c.isUnusable(id, p) })
	default:
		next.ISR = c.liveBrokers(a.ISR) // remove dead replicas from the ISR; the leader adds them back once they have caught up
		if next.LeaderEpoch < c.maxEpoch[p] {
			// This broker won the election, but another broker has already used a higher leader epoch. Start a new epoch above
			// that one, or peers would reject this leader as stale.
			if !c.claimLeadership(p, &next) {
				delete(mine, p)
				next.Leader, next.LeaderEpoch, next.ISR = replica.None, 0, nil
			}
		}
	}
	slices.Sort(next.ISR)
	if next.Leader == a.Leader && next.LeaderEpoch == a.LeaderEpoch && slices.Equal(next.ISR, a.ISR) {
		return
	}
	c.setAssignment(p, a, next)
}

// claimLeadership makes this broker the leader of p in a new leader epoch. It returns false if that epoch would exceed
// MaxEpoch.
func (c *FirstAliveElection) claimLeadership(p Partition, next *replica.Assignment) bool {
	epoch, ok := c.NextEpoch(p)
	if !ok {
		return false
	}
	next.LeaderEpoch = epoch
	c.claims[c.id][p], c.maxEpoch[p] = LeadershipClaim{Partition: p, LeaderEpoch: epoch}, epoch
	return true
}

// recordClaim saves the latest epoch and ISR that a partition's leader has announced. If the leader fails, the next
// election prefers members of that ISR.
func (c *FirstAliveElection) recordClaim(claim LeadershipClaim) {
	if claim.LeaderEpoch >= c.lastClaim[claim.Partition].LeaderEpoch && len(claim.ISR) > 0 {
		claim.ISR = slices.Clone(claim.ISR)
		c.lastClaim[claim.Partition] = claim
	}
}

// setAssignment updates a partition's leader and ISR, increments its version, and queues the update for the Changes
// method.
func (c *FirstAliveElection) setAssignment(p Partition, a *replica.Assignment, next replica.Assignment) {
	if next.Leader == c.id {
		c.recordClaim(LeadershipClaim{Partition: p, LeaderEpoch: next.LeaderEpoch, ISR: next.ISR})
	}
	next.Version = a.Version + 1
	*a = next
	c.changes = append(c.changes, Decide{p, next.Clone()})
}

// winningClaim picks the leader among the live brokers that claim to lead p: the one that most ISR members still
// follow, then the one with the highest epoch. It returns None if no broker claims p.
func (c *FirstAliveElection) winningClaim(p Partition, a *replica.Assignment) (leader replica.BrokerID, epoch int32) {
	maxSupport := 0
	for _, id := range a.Replicas {
		claim := c.claims[id][p]
		if !c.alive[id] || claim.LeaderEpoch == 0 || id == c.id && c.isUnusable(id, p) {
			continue
		}
		if id == c.id {
			claim.ISR = a.ISR
		}
		n := c.countSupporters(p, id, claim)
		if leader == replica.None || n > maxSupport || n == maxSupport && claim.LeaderEpoch > epoch {
			leader, epoch, maxSupport = id, claim.LeaderEpoch, n
		}
	}
	return leader, epoch
}

// countSupporters returns how many ISR members still follow a broker that claims to lead p. A member that has moved to
// a later leader epoch does not count.
func (c *FirstAliveElection) countSupporters(p Partition, leader replica.BrokerID, claim LeadershipClaim) int {
	n := 0
	for _, id := range claim.ISR {
		if id == leader || c.positions[id][p].LastEpoch <= claim.LeaderEpoch && c.claims[id][p].LeaderEpoch <= claim.LeaderEpoch {
			n++
		}
	}
	return n
}

// bestCandidate picks a new leader for p from the live replicas. It prefers members of the last known ISR, then the
// most up-to-date log, then replica order. ISR membership ranks first because the other brokers' log end offsets may be
// stale: brokers do not announce every append while a partition has a leader.
func (c *FirstAliveElection) bestCandidate(p Partition, replicas []replica.BrokerID) replica.BrokerID {
	inSync := slices.DeleteFunc(slices.Clone(replicas), func(id replica.BrokerID) bool { return !slices.Contains(c.lastClaim[p].ISR, id) })
	if best := c.newestOf(p, inSync); best != replica.None {
		return best
	}
	if slices.ContainsFunc(inSync, func(id replica.BrokerID) bool { return c.alive[id] && c.positions[id][p].Transient }) {
		// No ISR member can lead right now, but at least one has only a transient disk error. Wait for it to recover,
		// because an unclean election could lose acknowledged records.
		return replica.None
	}
	return c.newestOf(p, replicas)
}

func (c *FirstAliveElection) newestOf(p Partition, replicas []replica.BrokerID) replica.BrokerID {
	best := replica.None
	var top LogPosition
	for _, id := range replicas {
		if !c.alive[id] || c.isUnusable(id, p) {
			continue
		}
		s, known := c.positions[id][p]
		if !known {
			s.LastEpoch = -1
		}
		if best == replica.None || s.LastEpoch > top.LastEpoch || s.LastEpoch == top.LastEpoch && s.LogEndOffset > top.LogEndOffset {
			best, top = id, s
		}
	}
	return best
}

// heardFromAll reports whether every other replica has sent a heartbeat or been declared dead. Until then, one of them may
// be leading without this broker's knowledge.
func (c *FirstAliveElection) heardFromAll(replicas []replica.BrokerID) bool {
	return c.opt.AssumeDead || !slices.ContainsFunc(replicas, func(id replica.BrokerID) bool { return id != c.id && !c.heard[id] })
}

func (c *FirstAliveElection) liveBrokers(ids []replica.BrokerID) []replica.BrokerID {
	return slices.DeleteFunc(slices.Clone(ids), func(id replica.BrokerID) bool { return !c.alive[id] || c.leaving[id] })
}

// NextEpoch returns the leader epoch to use if this broker becomes p's leader, or false if it would exceed MaxEpoch.
// The result is higher than every epoch seen for p. No two brokers use the same epoch: with three brokers, the first
// uses 1, 4, 7, the second 2, 5, 8, and so on.
func (c *FirstAliveElection) NextEpoch(p Partition) (int32, bool) {
	n := int64(len(c.brokers))
	i, _ := slices.BinarySearch(c.brokers, c.id)
	epoch := int64(c.maxEpoch[p])/n*n + int64(i) + 1
	if epoch <= int64(c.maxEpoch[p]) {
		epoch += n
	}
	return int32(epoch), epoch <= MaxEpoch
}

// Propose applies an ISR change from the local leader.
//
// Errors: *UnknownPartitionError, *StaleError, *BrokerError.
func (c *FirstAliveElection) Propose(p Partition, a replica.Assignment) error {
	now := c.parts[p]
	if now == nil {
		return &UnknownPartitionError{p}
	}
	if a.Leader != c.id || a.Version != now.Version+1 || a.LeaderEpoch != now.LeaderEpoch || now.Leader != c.id {
		return &StaleError{Partition: p, Proposed: a, Present: now.Clone()}
	}
	next := now.Clone()
	if next.ISR = c.liveBrokers(a.ISR); slices.Equal(next.ISR, now.ISR) {
		// Without the brokers that are dead or shutting down, the proposed ISR equals the current one. Return an error, or
		// the leader would repeat the proposal in a tight loop.
		return &BrokerError{fmt.Sprintf("cannot change the ISR to %v: of those brokers, only the current members %v are available", a.ISR, next.ISR)}
	}
	c.setAssignment(p, now, next)
	return nil
}
