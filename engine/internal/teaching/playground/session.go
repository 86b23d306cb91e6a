// Package playground is an interactive web page on which a user injects faults into a simulated cluster. The cluster
// runs the real broker code.
//
// A [Session] applies the user's actions to the cluster and records its state for display. The simulation is
// deterministic, so replaying the actions reproduces a run. That is how a run is rewound, shared as a link or exported
// as a test. In the browser, a [Server] runs in a web worker as WebAssembly, and app.js sends it requests.
package playground

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/lab/stage"
)

// Times are in virtual milliseconds.
const (
	// tick is the interval between snapshots of the simulated cluster. It is shorter than the network latency, so that
	// every message in transit appears in at least one snapshot.
	tick      = 5
	latency   = 10
	slowDelay = 80
	// actionTimeShift is added to the timestamps of an action's immediate effects, so that the snapshots before and after
	// the action have different timestamps.
	actionTimeShift = 0.25

	maxDuration = 180_000
	maxMoves    = 200
	valueNames  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" // each write uses the next letter as its record value
)

var partition = stage.Partition{Topic: "flights"}

var errTooLong = fmt.Errorf("a run is limited to %d s of virtual time; rewind or reset it", maxDuration/1000)

// Session is one run of a simulated cluster in the playground, with the user's actions and the recorded results.
type Session struct {
	Recording animation.Recording
	Scenario  *Scenario

	safe    bool
	rule    Rule
	stage   *stage.Stage
	origin  time.Duration // the virtual time at which recording began
	now     int
	actions []action
	moves   int    // the number of actions applied so far, not counting waits
	guide   []Step // the steps of the scenario's script; nil once the user takes an action
	changes []*stage.Change
	opensAt float64 // the position on the timeline that the session's link asked for

	controller animation.Controller
	stall      stall
	blank      []int        // the wiped brokers that no controller has admitted again, in order
	logless    map[int]bool // the wiped brokers that have not opened a new log
	erased     bool         // all brokers were blank at once, so the topic is gone
	app        *app         // nil unless the scenario is an application incident

	brokers  []animation.Broker
	epoch    int32 // the highest leader epoch so far
	leader   int   // the broker that leads in the highest leader epoch so far
	unclean  int32 // the leader epoch of the last unclean election
	unsynced bool  // true if per-write fsync was ever turned off (with flush.messages) in this session
	flights  []*flight
	lastText map[[2]int]string // the label of the last replication message, by sender and receiver

	writes   []*write
	consumed []string
	readAt   [2]int // the leader epoch and high watermark of the consumer's last successful fetch

	violations []*violation
	diverged   bool
	solvedIn   int  // the number of moves in which the challenge was solved, or 0
	missed     bool // the challenge's moves or time are used, and did not solve it
}

func newSession(scenario *Scenario, safe bool) *Session {
	safe = safe && scenario.Safe.Label != "" // not every scenario has a safe configuration
	s := &Session{Scenario: scenario, safe: safe, rule: scenario.Unsafe, leader: 1, lastText: map[[2]int]string{}, logless: map[int]bool{}}
	if safe {
		s.rule = scenario.Safe
	}
	opt := stage.Options{Brokers: scenario.brokers, Latency: latency * time.Millisecond, Settings: s.rule.settings}
	if s.rule.design != "" {
		opt.Design = designs[s.rule.design]()
	}
	s.stage = stage.Open(opt)
	if scenario.App {
		s.stage.CreateTopic(ordersTopic, scenario.partitions, scenario.replicas)
		s.app = newApp(s)
	} else {
		s.stage.CreateTopic(partition.Topic, 1, scenario.replicas)
	}
	s.stage.Advance(warmUp * time.Millisecond)
	s.origin = s.stage.Now()
	s.brokers = make([]animation.Broker, scenario.brokers)
	s.sample(true)
	return s
}

// warmUp is how many milliseconds the cluster runs before recording starts, so that followers are already fetching.
const warmUp = 200

// Start begins a session of the named scenario and runs its scripted actions, if any. If safe is true, the cluster
// uses the configuration that prevents the scenario's failure.
func Start(name string, safe bool) (*Session, error) {
	scenario, err := findScenario(name)
	if err != nil {
		return nil, err
	}
	return playGuide(scenario, safe)
}

func playGuide(scenario *Scenario, safe bool) (*Session, error) {
	s := newSession(scenario, safe)
	var guide []Step
	for _, step := range scenario.steps {
		step = step.under(safe)
		if err := s.Play(step.script); err != nil {
			return nil, fmt.Errorf("playing the script of scenario %s: %w", scenario.Name, err)
		}
		step.End = s.Recording.End
		guide = append(guide, step)
	}
	s.guide = guide
	if guide != nil && len(s.Violations()) == 0 {
		last := s.lastFrame()
		last.Verdict = &animation.Verdict{Kind: "solved", Text: s.describeSuccess()}
		s.logEvent("solved", "%s", last.Verdict.Text)
		s.addFrame(last)
	}
	return s, nil
}

func (s *Session) describeSuccess() string {
	if s.app != nil {
		return s.app.describeSuccess()
	}
	return cmp.Or(s.Scenario.success, "No acknowledged or committed record was lost, and the copies agree.")
}

// advance runs the cluster for ms milliseconds, which must be a multiple of tick.
func (s *Session) advance(ms int) error {
	if ms > maxDuration-s.now {
		return errTooLong
	}
	if n := len(s.actions); n > 0 && s.actions[n-1].verb == "wait" {
		s.actions[n-1].n += ms
	} else if ms > 0 {
		s.actions = append(s.actions, action{verb: "wait", n: ms, at: s.now})
	}
	for range ms / tick {
		s.stage.Advance(tick * time.Millisecond)
		s.now += tick
		s.Recording.End = float64(s.now)
		s.sample(false)
	}
	// Discard the messages that the stage keeps for its sequence diagrams, so that they do not accumulate in memory.
	s.stage.Watch()
	return nil
}

// branch implements rewinding: it returns a new session that has replayed this one up to the given time.
func (s *Session) branch(at float64) (*Session, error) {
	b := newSession(s.Scenario, s.safe)
	for _, a := range s.actions {
		if float64(a.at)+actionTimeShift > at {
			break
		}
		if a.verb == "wait" {
			a.n = min(a.n, int(at)/tick*tick-a.at)
		}
		if err := b.apply(a); err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (s *Session) logEvent(kind, format string, args ...any) {
	s.Recording.Events = append(s.Recording.Events, animation.Event{At: s.Recording.End, Kind: kind, Text: fmt.Sprintf(format, args...)})
}

// logClientMessage records a message between a client and a broker, which the page draws for one network latency.
func (s *Session) logClientMessage(m animation.ClientMessage) {
	m.At, m.Until = s.Recording.End, s.Recording.End+latency
	s.Recording.ClientMessages = append(s.Recording.ClientMessages, m)
}

func (s *Session) lastFrame() animation.Frame { return s.Recording.Frames[len(s.Recording.Frames)-1] }

// offsetOf returns the position of a value in a log, or -1.
func offsetOf(log []animation.Record, value string) int {
	return slices.IndexFunc(log, func(r animation.Record) bool { return r.Value == value })
}
