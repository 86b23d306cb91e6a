package playground

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/lab/stage"
	"logbook/engine/replica"
)

// The states of the controller quorum.
const (
	elected  = "active"
	electing = "electing"
	noQuorum = "no quorum"
)

// sampleController returns the state of the controller quorum, and logs its changes.
func (s *Session) sampleController() *animation.Controller {
	s.blank = slices.DeleteFunc(s.blank, func(id int) bool {
		return s.brokers[id-1].Down == "" && s.stage.Service(stage.BrokerID(id)).ControllerID() != 0
	})

	active := int(s.stage.Active())
	c := animation.Controller{State: elected, Active: active, Voters: len(s.brokers)}
	for id := 1; id <= c.Voters; id++ {
		s.brokers[id-1].Controller = id == active
		if s.canVote(id) {
			c.Reachable++
		}
	}
	majority := c.Voters/2 + 1
	if c.Reachable < majority {
		c.State, c.Active = noQuorum, 0
	} else if active == 0 || !s.isReachable(active) {
		c.State, c.Active = electing, 0
	}
	switch old := s.controller; {
	case old.State == "" || (old.State == c.State && old.Active == c.Active):
	case c.State == noQuorum:
		s.logEvent("controller", "The controller quorum is lost: it needs %d of the %d brokers, and has %d. No leader or ISR can change.",
			majority, c.Voters, c.Reachable)
	case c.State == electing:
		s.logEvent("controller", "There is no active controller, but enough brokers to elect one")
	default:
		s.logEvent("controller", "Broker %d becomes the active controller", c.Active)
	}
	s.controller = c
	return &c
}

// markBlank records that a broker's disk was wiped. It returns as a new member of the quorum, and
// cannot vote until an active controller has admitted it.
func (s *Session) markBlank(id int) {
	s.blank = slices.Compact(slices.Sorted(slices.Values(append(s.blank, id))))
	s.logless[id] = true
	s.erased = s.erased || len(s.blank) == len(s.brokers)
}

func (s *Session) canVote(id int) bool { return s.isReachable(id) && !slices.Contains(s.blank, id) }

func (s *Session) isReachable(id int) bool {
	b := s.brokers[id-1]
	return b.Down == "" && !slices.Contains(b.Faults, "isolated")
}

// stall is a reason why writes to a partition cannot succeed. The zero value means that they can.
type stall struct {
	animation.Stall
	transient bool // the cluster will change this state by itself
	since     int  // the virtual time at which it began, in milliseconds
	logged    bool
}

// stallEventDelay is how many milliseconds a stall lasts before it is logged. A normal failover is quicker.
const stallEventDelay = 1000

// findStall returns what stops writes to p, given its leader (or 0), the leader's ISR and min.insync.replicas.
func (s *Session) findStall(p stage.Partition, leader int, isr []int, required int) stall {
	found := s.findLeaderStall(leader, isr, required)
	if leader == 0 {
		found = s.findElectionStall(p)
	}
	if found.Text == "" {
		return found
	}

	if cause := s.explainControllerTrouble(); cause != "" && !s.erased {
		found.Text += " " + cause
	}
	switch {
	case leader == 0:
		// The playground's own producer does not look up the leader, and gets that broker's error.
		found.Text += " Looking up the leader gives " + found.Error + "."
	case found.Error != "":
		found.Text += " Producers see " + found.Error + "."
	}
	return found
}

func newStall(transient bool, name, format string, args ...any) stall {
	return stall{Text: fmt.Sprintf(format, args...), Error: name, transient: transient}
}

// findElectionStall explains why p has no leader.
func (s *Session) findElectionStall(p stage.Partition) stall {
	switch {
	case s.erased:
		return newStall(false, unknownPartition,
			"Every disk was wiped, so the topic no longer exists. Rewind, or start over.")
	case s.controller.State == noQuorum:
		return newStall(false, leaderNotAvailable,
			"The partition has no leader, and none can be elected without a controller quorum.")
	case s.isOffline(p):
		return newStall(false, leaderNotAvailable, "The partition is offline. %s", s.explainOffline(p))
	}
	return newStall(true, leaderNotAvailable, "The partition has no leader until the controller elects one.")
}

// explainOffline says what can give a leader to a partition for which isOffline is true.
func (s *Session) explainOffline(p stage.Partition) string {
	image := s.stage.Service(stage.BrokerID(s.controller.Active)).Image()
	a, _ := image.Assignment(p)
	hasLog := func(id stage.BrokerID) bool { return !s.logless[int(id)] }

	switch {
	case !slices.ContainsFunc(a.Replicas, hasLog):
		return "Every replica was wiped, so none can lead. Rewind, or start over."
	case image.Topic(p.Topic).Settings.Unclean():
		return "The controller waits for a broker that still has a log."
	case !slices.ContainsFunc(slices.Concat(a.ISR, a.Eligible, a.Restarted), hasLog):
		return "Every replica that was sure to have all committed records was wiped, so only an " +
			"unclean election helps: turn it on under Events."
	}
	return "The controller waits for a broker that is sure to have every committed record."
}

// findLeaderStall explains why a leader, if there is one, does not acknowledge writes.
func (s *Session) findLeaderStall(leader int, isr []int, required int) stall {
	if leader == 0 {
		return stall{}
	}

	cutOff := s.stage.Service(stage.BrokerID(leader)).CutOff()
	missing := slices.DeleteFunc(slices.Clone(isr), func(id int) bool { return id == leader || s.isReachable(id) })
	switch {
	case cutOff && s.controller.State == noQuorum:
		return newStall(false, leaderNotAvailable,
			"Without a controller quorum, broker %d cannot be sure that it still leads, so it refuses writes.", leader)
	case cutOff:
		return newStall(true, leaderNotAvailable,
			"Broker %d has lost contact with the controller and may have been replaced, so it refuses writes.", leader)
	case len(isr) < required:
		return newStall(false, notEnoughReplicas,
			"Writes with acks=all are refused: they need %d in-sync replicas, and the partition has %d.", required, len(isr))
	case len(isr) > 1 && !s.isReachable(leader):
		return newStall(true, "", "Writes with acks=all wait: the leader, broker %d, cannot reach its followers.", leader)
	case len(missing) > 0:
		return newStall(true, "", "Writes with acks=all wait for %s, until the controller shrinks the ISR.", listBrokers(missing))
	}
	return stall{}
}

// explainControllerTrouble returns a sentence about wiped or slow brokers that keep the controller
// from working, or "".
func (s *Session) explainControllerTrouble() string {
	var slow []int
	for id := 1; id <= len(s.brokers); id++ {
		if s.canVote(id) && slices.Contains(s.brokers[id-1].Faults, "slow") {
			slow = append(slow, id)
		}
	}

	majority := len(s.brokers)/2 + 1
	switch hasQuorum := s.controller.State != noQuorum; {
	case len(s.brokers)-len(s.blank) < majority:
		return fmt.Sprintf("After a wipe, %s may vote only once a controller admits them, and too few "+
			"voters are left to elect one. Rewind, or start over.", listBrokers(s.blank))
	case !hasQuorum && len(s.blank) > 0:
		return fmt.Sprintf("After a wipe, %s cannot vote yet.", listBrokers(s.blank))
	case hasQuorum && len(slow) > 0 && s.controller.Reachable-len(slow) < majority:
		return fmt.Sprintf("Every majority includes a slow broker (%s), so elections and heartbeats "+
			"can time out.", listNumbers(slow))
	}
	return ""
}

// isOffline reports whether the active controller has found no replica that may lead p.
func (s *Session) isOffline(p stage.Partition) bool {
	if s.controller.Active == 0 {
		return false
	}
	a, ok := s.stage.Service(stage.BrokerID(s.controller.Active)).Image().Assignment(p)
	if ok && len(a.ISR) == 1 && s.brokers[a.ISR[0]-1].Problem == logMissing {
		return true // it remains the assigned leader, but cannot start
	}
	return ok && a.Leader == replica.None
}

// trackStall logs a stall that lasts, and returns it for the current frame.
func (s *Session) trackStall(current stall) *animation.Stall {
	if current.Stall != s.stall.Stall {
		current.since = s.now
		s.stall = current
	}
	if current.Text == "" {
		return nil
	}
	if !s.stall.logged && s.now-s.stall.since >= stallEventDelay {
		s.stall.logged = true
		s.logEvent("stall", "%s", current.Text)
	}
	return &current.Stall
}

// listBrokers returns a phrase such as "broker 1" or "brokers 1, 2 and 3".
func listBrokers(ids []int) string {
	return plural(len(ids), "broker ", "brokers ") + listNumbers(ids)
}

func listNumbers(ids []int) string {
	var names []string
	for _, id := range ids {
		names = append(names, strconv.Itoa(id))
	}
	return listWords(names)
}

// listWords returns a phrase such as "a, b and c".
func listWords(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}

func plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
