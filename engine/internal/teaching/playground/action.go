package playground

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/internal/teaching/simclient"
	"logbook/engine/lab/stage"
)

// action is one step of a playground run: a user's command, such as killing a broker, or a wait. In scripts and shared
// links it has one of these text forms:
//
//	wait:MILLISECONDS
//	produce:BROKER:ACKS
//	resend:BROKER             sends the last write again, after it has failed
//	set:SETTING:VALUE
//	VERB:BROKER               acts on a broker, as in kill:1
//	VERB:FROM:TO:KIND:INDEX   holds, releases or drops a message in flight
//
// An application incident has these instead of produce, resend, set and the message verbs:
//
//	order, order:PARTITION    sends the next order
//	lose-ack                  drops the next acknowledgment
//	VERB:CONSUMER             crashes or launches a consumer, as in crash:1
type action struct {
	verb       string
	broker, to int
	name       string // the name of the setting to change, or the kind of message to act on
	value      string // the setting's new value, or the acks of a produce request
	n          int    // the milliseconds to wait, an order's partition, a consumer, or which of the matching in-flight messages to act on
	at         int    // the virtual time at which the action was applied, in milliseconds
}

// inTurn is the partition of an order that names none. Such orders go to the partitions in turn.
const inTurn = -1

// brokerVerbs defines the actions that a user can apply to a broker. Each has a function that performs it, the
// equivalent Go statement for generated tests, and a line for the event log.
var brokerVerbs = map[string]struct {
	do         func(*stage.Stage, stage.BrokerID)
	code, text string
}{
	"kill":      {(*stage.Stage).KillProcess, "s.KillProcess(%d)", "Broker %d is killed (kill -9)"},
	"poweroff":  {(*stage.Stage).PowerOff, "s.PowerOff(%d)", "Broker %d loses power"},
	"wipe":      {(*stage.Stage).Wipe, "s.Wipe(%d)", "Broker %d stops and its disk is wiped"},
	"start":     {(*stage.Stage).Start, "s.Start(%d)", "Broker %d restarts"},
	"isolate":   {(*stage.Stage).Cut, "s.Cut(%d) // network partition", "Broker %d is isolated from the other brokers"},
	"reconnect": {(*stage.Stage).Reconnect, "s.Reconnect(%d)", "Broker %d is reconnected"},
	"slow": {
		func(s *stage.Stage, id stage.BrokerID) { s.Slow(id, slowDelay*time.Millisecond) },
		"s.Slow(%d, " + strconv.Itoa(slowDelay) + "*time.Millisecond)", "Broker %d's network becomes slow",
	},
	"fast": {func(s *stage.Stage, id stage.BrokerID) { s.Slow(id, 0) }, "s.Slow(%d, 0)", "Broker %d's network is fast again"},
}

var messageVerbs = map[string]struct {
	do           func(*stage.Message)
	method, text string
}{
	"hold":    {(*stage.Message).Hold, "Hold", "held"},
	"release": {(*stage.Message).Release, "Release", "released"},
	"drop":    {(*stage.Message).Drop, "Drop", "dropped"},
}

const (
	minISR          = "min.insync.replicas"
	uncleanElection = "unclean.leader.election.enable"
	flushMessages   = "flush.messages"
	neverFlush      = "1000000"
)

// settingValues lists the values that each setting can be given, the default first.
var settingValues = map[string][]string{minISR: {"2", "1", "3"}, uncleanElection: {"false", "true"}, flushMessages: {"1", neverFlush}}

func parseAction(text string, brokers int) (action, error) {
	parts := strings.Split(text, ":")
	a, valid := action{verb: parts[0]}, true
	number := func(i, low, high int) int {
		n, err := strconv.Atoi(parts[i])
		valid = valid && err == nil && low <= n && n <= high
		return n
	}
	switch {
	case a.verb == "wait" && len(parts) == 2:
		a.n = number(1, 0, 1<<30)
		valid = valid && a.n%tick == 0
	case a.verb == "produce" && len(parts) == 3 && slices.Contains([]string{"0", "1", "all"}, parts[2]):
		a.broker, a.value = number(1, 0, brokers), parts[2] // broker ID 0 means "send to the last known leader"
	case a.verb == "set" && len(parts) == 3 && slices.Contains(settingValues[parts[1]], parts[2]):
		a.name, a.value = parts[1], parts[2]
	case text == "lose-ack":
	case text == "order":
		a.n = inTurn
	case a.verb == "order" && len(parts) == 2:
		a.n = number(1, 0, 1<<20)
	case (a.verb == "crash" || a.verb == "launch" || a.verb == "await-work") && len(parts) == 2:
		a.n = number(1, 1, consumerCount)
	case (brokerVerbs[a.verb].do != nil || a.verb == "resend") && len(parts) == 2:
		a.broker = number(1, 1, brokers)
	case (messageVerbs[a.verb].do != nil || a.verb == "await") && len(parts) == 5:
		a.broker, a.to, a.name, a.n = number(1, 1, brokers), number(2, 1, brokers), parts[3], number(4, 0, 1<<20)
	default:
		valid = false
	}
	if !valid {
		return a, fmt.Errorf("%.40q is not a valid action in a cluster of %d brokers", text, brokers)
	}
	return a, nil
}

func (a action) String() string {
	switch {
	case a.verb == "lose-ack":
		return a.verb
	case a.verb == "wait" || isAppVerb(a.verb):
		return fmt.Sprint(a.verb, ":", a.n)
	case a.verb == "produce":
		return fmt.Sprintf("produce:%d:%s", a.broker, a.value)
	case a.verb == "set":
		return fmt.Sprintf("set:%s:%s", a.name, a.value)
	case a.to != 0:
		return fmt.Sprintf("%s:%d:%d:%s:%d", a.verb, a.broker, a.to, a.name, a.n)
	}
	return fmt.Sprintf("%s:%d", a.verb, a.broker)
}

// Play runs a script of space-separated actions, such as "kill:1 wait:500". The placeholder ACKS is replaced by the
// session's acks setting. The action "await:FROM:TO:KIND:INDEX" waits until a matching inter-broker message is in
// flight, and "await-work:CONSUMER" until that consumer is processing a batch.
func (s *Session) Play(script string) error {
	var actions []action
	total := s.now
	for text := range strings.FieldsSeq(strings.ReplaceAll(script, "ACKS", s.rule.Acks)) {
		a, err := parseAction(text, len(s.brokers))
		if err != nil {
			return err
		}
		actions = append(actions, a)
		if a.verb == "wait" {
			total += a.n
		}
	}
	if total > maxDuration {
		return errTooLong
	}
	for _, a := range actions {
		if err := s.apply(a); err != nil {
			return err
		}
	}
	return nil
}

func (s *Session) apply(a action) error {
	switch {
	case a.verb == "wait":
		return s.advance(a.n)
	case isAppVerb(a.verb) && s.app == nil:
		return fmt.Errorf("%q is a move only in an application incident", a.verb)
	case a.verb == "await":
		return s.await(fmt.Sprintf("broker %d sent no %.40q message to broker %d", a.broker, a.name, a.to), func() bool { return a.n < len(s.candidates(a)) })
	case a.verb == "await-work":
		return s.await(fmt.Sprintf("consumer %d got no work", a.n), func() bool { return s.app.group.Status(a.n).State == simclient.Working })
	}
	if err := s.checkAllowed(a); err != nil {
		return err
	}
	a.at, s.guide = s.now, nil
	s.moves++
	s.Recording.End = float64(s.now) + actionTimeShift
	switch {
	case isAppVerb(a.verb):
		a = s.app.apply(a)
	case a.verb == "produce":
		s.produce(cmp.Or(a.broker, s.leader), a.value)
	case a.verb == "resend":
		s.resend(a.broker)
	case a.verb == "set":
		s.logEvent("write", "An administrator requests %s=%s", a.name, a.value)
		s.changes = append(s.changes, s.stage.Configure(partition.Topic, a.name, a.value))
	case a.to != 0:
		s.logFault("A %s from broker %d to broker %d is %s", a.name, a.broker, a.to, messageVerbs[a.verb].text)
		m := s.candidates(a)[a.n]
		messageVerbs[a.verb].do(m)
		s.noteWithheldRecords(m)
	default:
		s.applyToBroker(a)
	}
	s.actions = append(s.actions, a)
	s.sample(true)
	return nil
}

func (s *Session) checkAllowed(a action) error {
	switch {
	case s.moves >= maxMoves:
		return fmt.Errorf("a run is limited to %d moves; rewind or reset it", maxMoves)
	case a.verb == "resend" && (len(s.writes) == 0 || s.writes[len(s.writes)-1].State != failed):
		return errors.New("the producer resends its last write only if that has failed")
	case s.app != nil:
		return s.app.checkAllowed(a)
	case s.Scenario.Moves > 0 && s.solvedIn == 0 && s.moves >= s.Scenario.Moves:
		return fmt.Errorf("all of this challenge's %d moves are used; let the run continue, or rewind or reset it", s.Scenario.Moves)
	case s.Scenario.Moves > 0 && s.solvedIn == 0 && a.verb == "wipe":
		return errors.New("wiping a disk is not allowed in a challenge")
	case a.verb == "produce" && len(s.writes) == len(valueNames):
		return fmt.Errorf("a run is limited to %d writes; rewind or reset it", len(valueNames))
	case a.to != 0 && a.n >= len(s.candidates(a)):
		return fmt.Errorf("no %.40q message is in flight from broker %d to broker %d at %d ms", a.name, a.broker, a.to, s.now)
	}
	return nil
}

func (s *Session) candidates(a action) []*stage.Message {
	return s.stage.InFlight(stage.BrokerID(a.broker), stage.BrokerID(a.to), a.name)
}

// await runs the cluster until done is true. After 5 s, it returns an error that begins with failure.
func (s *Session) await(failure string, done func() bool) error {
	for deadline := s.now + 5000; !done(); {
		if s.now >= deadline {
			return fmt.Errorf("%s within 5 s", failure)
		}
		if err := s.advance(tick); err != nil {
			return err
		}
	}
	return nil
}

func (s *Session) applyToBroker(a action) {
	b, kind := &s.brokers[a.broker-1], "fault"
	without := func(fault string) []string {
		return slices.DeleteFunc(slices.Clone(b.Faults), func(f string) bool { return f == fault })
	}
	switch a.verb {
	case "kill":
		b.Down = killed
	case "poweroff":
		b.Down = poweredOff
	case "wipe":
		b.Down, b.Wiped = wiped, true
		s.markBlank(a.broker)
	case "start":
		b.Down, b.Wiped, kind = "", false, "repair"
	case "isolate":
		b.Faults = append(without("isolated"), "isolated")
	case "reconnect":
		b.Faults, kind = without("isolated"), "repair"
	case "slow":
		b.Faults = append(without("slow"), "slow")
	case "fast":
		b.Faults, kind = without("slow"), "repair"
	}
	if kind == "fault" {
		s.logFault(brokerVerbs[a.verb].text, a.broker)
	} else {
		s.logEvent(kind, brokerVerbs[a.verb].text, a.broker)
	}
	brokerVerbs[a.verb].do(s.stage, stage.BrokerID(a.broker))
}
