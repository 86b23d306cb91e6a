package playground

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/animation"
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
	active := int(s.stage.Active())
	c := animation.Controller{State: elected, Active: active, Voters: len(s.brokers)}
	for id := 1; id <= c.Voters; id++ {
		s.brokers[id-1].Controller = id == active
		if s.isReachable(id) {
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
	hasQuorum := s.controller.State != noQuorum
	because := func(transient bool, name, format string, args ...any) stall {
		return stall{Stall: animation.Stall{Text: fmt.Sprintf(format, args...), Error: name}, transient: transient}
	}
	switch {
	case leader == 0 && !hasQuorum:
		return because(false, leaderNotAvailable, "The partition has no leader, and none can be elected until most brokers are running and connected.")
	case leader == 0 && s.isOffline(p):
		return because(false, leaderNotAvailable, "The partition is offline. The controller waits for a broker that is sure to have every committed record.")
	case leader == 0:
		return because(true, leaderNotAvailable, "The partition has no leader until the controller elects one.")
	}
	cutOff := s.stage.Service(stage.BrokerID(leader)).CutOff()
	missing := slices.DeleteFunc(slices.Clone(isr), func(id int) bool { return id == leader || s.isReachable(id) })
	switch {
	case cutOff && !hasQuorum:
		return because(false, leaderNotAvailable, "Without a controller quorum, broker %d cannot be sure that it still leads, so it refuses writes.", leader)
	case cutOff:
		return because(true, leaderNotAvailable, "Broker %d has lost contact with the controller and may have been replaced, so it refuses writes.", leader)
	case len(isr) < required:
		return because(false, notEnoughReplicas, "Writes with acks=all are refused: they need %d in-sync replicas, and the partition has %d.", required, len(isr))
	case len(isr) > 1 && !s.isReachable(leader):
		return because(true, "", "Writes with acks=all wait: the leader, broker %d, cannot reach its followers.", leader)
	case len(missing) > 0:
		return because(true, "", "Writes with acks=all wait for %s, until the controller shrinks the ISR.", listBrokers(missing))
	}
	return stall{}
}

// isOffline reports whether the active controller has found no replica that may lead p.
func (s *Session) isOffline(p stage.Partition) bool {
	if s.controller.Active == 0 {
		return false
	}
	a, ok := s.stage.Service(stage.BrokerID(s.controller.Active)).Image().Assignment(p)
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
		text := current.Text
		if current.Error != "" {
			text += " Producers see " + current.Error + "."
		}
		s.logEvent("stall", "%s", text)
	}
	return &current.Stall
}

// listBrokers returns a phrase such as "broker 1" or "brokers 1, 2 and 3".
func listBrokers(ids []int) string {
	var names []string
	for _, id := range ids {
		names = append(names, strconv.Itoa(id))
	}
	return plural(len(ids), "broker ", "brokers ") + listWords(names)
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
