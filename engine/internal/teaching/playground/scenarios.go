package playground

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"logbook/engine/lab/stage"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// Scenario is an entry in the playground's menu: the tour, an incident (a scripted replay of a known failure), a
// challenge for the user to solve, or a sandbox for free play.
type Scenario struct {
	Name    string `json:"name"`
	Group   string `json:"group"`
	Title   string `json:"title"`
	Summary string `json:"summary"`
	Fix     string `json:"fix"`  // replaces Summary under the safe rule, and says what that rule changes
	Note    string `json:"note"` // extra text for the user: a hint, or how the scenario differs from the real Kafka incident
	Source  string `json:"source"`
	URL     string `json:"url"`
	Unsafe  Rule   `json:"unsafe"` // the cluster configuration that reproduces the failure, or the scenario's only configuration
	Safe    Rule   `json:"safe"`
	Moves   int    `json:"moves"`  // maximum number of actions that the user may take to solve a challenge
	Next    string `json:"next"`   // the name of the scenario that this one leads to
	Lesson  string `json:"lesson"` // the lesson about the same failure, such as "26-billed-twice"
	App     bool   `json:"app"`    // the scenario runs an application, and shows its partitions and consumers instead of replicas

	// WriteTime is how many milliseconds the page lets pass after a write, while the clock is stopped.
	WriteTime int `json:"writeTime"`

	partitions        int // of an application's topic
	brokers, replicas int
	steps             []Step
	goal              func(*write) bool           // the challenge's win condition, tested on each write, such as "acknowledged but lost"
	explainMiss       func(*Session, *write) miss // says why a write does not meet the goal
	success           string                      // the verdict when a challenge is solved, or when a script ends with no violation
}

// Rule is a cluster configuration for a scenario: replication behavior, topic settings and client settings. A replay of
// a failure has an unsafe Rule that reproduces the failure and a safe Rule that prevents it.
type Rule struct {
	Label    string `json:"label"`
	Acks     string `json:"acks"` // the producer's acks setting, if the rule is about it
	design   string // older Kafka replication protocol to simulate, such as "TruncateToHighWatermark"; empty for the current protocol
	settings topic.Settings
	producer stage.ProducerOptions
	group    stage.GroupOptions
}

// Step is one step of a scripted failure replay: its actions, and the explanation shown to the user.
type Step struct {
	Text       string  `json:"text"`
	End        float64 `json:"end"`
	safeText   string  // replaces Text when the user replays the scenario with the configuration that prevents the failure
	script     string
	safeScript string // replaces script under the safe rule, if a client reacts differently there
}

// under returns the step as it is played under the safe or the unsafe rule.
func (s Step) under(safe bool) Step {
	if safe {
		s.Text, s.script = cmp.Or(s.safeText, s.Text), cmp.Or(s.safeScript, s.script)
	}
	return s
}

// designs maps names to the unsafe replication behaviors that Kafka had before KIP-101, KIP-279 and KIP-966.
var designs = map[string]func() service.Design{
	"TruncateToHighWatermark":  stage.TruncateToHighWatermark,
	"TruncateToEpochEndOffset": stage.TruncateToEpochEndOffset,
	"ElectLastReplicaStanding": stage.ElectLastReplicaStanding,
}

// scenarios is the playground's menu, in the order in which each scenario leads to the next.
var scenarios = chain(slices.Concat([]*Scenario{tour}, incidents, challenges, sandboxes))

func chain(all []*Scenario) []*Scenario {
	for i, next := range all[1:] {
		all[i].Next = next.Name
	}
	return all
}

var tour = &Scenario{
	Name: "tour", Group: "Start here", Title: "A record survives a crash", brokers: 3, replicas: 3,
	Summary: "Kafka copies each message, or record, to several servers, called brokers. This playground runs three real brokers. Watch a record survive a crash.",
	success: "Record a survived the crash, because it was copied before the producer was told that it was safe.",
	steps: []Step{{
		script: "produce:1:all wait:5",
		Text:   "The producer, an application that writes, sends record a to broker 1. That broker is the leader: it takes all writes.",
	}, {
		script: "wait:10",
		Text:   "Brokers 2 and 3 are followers: they copy whatever the leader has. Now there are three copies of a.",
	}, {
		script: "wait:185",
		Text:   "Only now does the leader acknowledge a: it tells the producer that a is safe. The consumer, an application that reads, gets a.",
	}, {
		script: "kill:1 wait:100",
		Text:   "The leader crashes, and its copy is out of reach. For a moment, nobody can write or read.",
	}, {
		script: "wait:1400 produce:0:all wait:200",
		Text:   "Broker 2 becomes the leader. It still has a, and the producer and the consumer carry on with b.",
	}},
}

var sandboxes = []*Scenario{
	{
		Name: "sandbox", Group: "Sandbox", Title: "Three brokers", brokers: 3, replicas: 3,
		Summary: "Produce a record, then break something. The brokers also form the controller quorum, so elections need two of the three.",
	},
	{
		Name: "sandbox-5", Group: "Sandbox", Title: "Five brokers", brokers: 5, replicas: 3,
		Summary: "The partition has three replicas. All five brokers vote for the controller, so elections continue with two of them down.",
	},
}

func findScenario(name string) (*Scenario, error) {
	var names []string
	for _, s := range scenarios {
		if s.Name == name {
			return s, nil
		}
		names = append(names, s.Name)
	}
	return nil, fmt.Errorf("there is no scenario %.40q; choose one of %s", name, strings.Join(names, ", "))
}
