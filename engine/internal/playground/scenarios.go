package playground

import (
	"fmt"
	"slices"
	"strings"

	"logbook/engine/lab/stage"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// Scenario is an entry in the playground's menu: a sandbox for free play, an incident (a scripted replay of a known
// Kafka failure), or a challenge for the user to solve.
type Scenario struct {
	Name    string `json:"name"`
	Group   string `json:"group"`
	Title   string `json:"title"`
	Summary string `json:"summary"`
	Note    string `json:"note"` // extra text for the user: a hint, or how the scenario differs from the real Kafka incident
	Source  string `json:"source"`
	URL     string `json:"url"`
	Unsafe  Rule   `json:"unsafe"` // the cluster configuration that reproduces the failure, or the scenario's only configuration
	Safe    Rule   `json:"safe"`
	Moves   int    `json:"moves"` // maximum number of actions that the user may take to solve a challenge

	brokers, replicas int
	steps             []Step
	goal              func(*write) bool // the challenge's win condition, tested on each write, such as "acknowledged but lost"
	lesson            string            // the explanation shown when a challenge is solved
}

// Rule is a cluster configuration for a scenario: replication behavior, topic settings and acks. A replay of a Kafka
// failure has an unsafe Rule that reproduces the failure and a safe Rule that prevents it.
type Rule struct {
	Label    string `json:"label"`
	design   string // older Kafka replication protocol to simulate, such as "TruncateToHighWatermark"; empty for the current protocol
	settings topic.Settings
	acks     string
}

// Step is one step of a scripted failure replay: its actions, and the explanation shown to the user.
type Step struct {
	Text     string  `json:"text"`
	End      float64 `json:"end"`
	safeText string  // replaces Text when the user replays the scenario with the configuration that prevents the failure
	script   string
}

// designs maps names to the unsafe replication behaviors that Kafka had before KIP-101, KIP-279 and KIP-966.
var designs = map[string]func() service.Design{
	"TruncateToHighWatermark":  stage.TruncateToHighWatermark,
	"TruncateToEpochEndOffset": stage.TruncateToEpochEndOffset,
	"ElectLastReplicaStanding": stage.ElectLastReplicaStanding,
}

var scenarios = slices.Concat(incidents, []*Scenario{
	{
		Name: "sandbox", Group: "Sandbox", Title: "Three brokers", brokers: 3, replicas: 3,
		Summary: "Produce a record, then break something. The brokers also form the controller quorum, so elections need two of the three.",
	},
	{
		Name: "sandbox-5", Group: "Sandbox", Title: "Five brokers", brokers: 5, replicas: 3,
		Summary: "The partition has three replicas. All five brokers vote for the controller, so elections continue with two of them down.",
	},
	{
		Name: "lose-acks-1", Group: "Challenges", Title: "Lose an acknowledged record in two moves", brokers: 3, replicas: 3, Moves: 2,
		Summary: "Any acks setting is allowed. Time is free: make your moves, then press Play.",
		Note:    "An isolated leader does not notice at once.",
		goal:    func(w *write) bool { return w.Acknowledged && w.State == lost },
		lesson:  "acks=1 promises one copy, on a broker that may be about to lose its leadership.",
	},
	{
		Name: "ghost-write", Group: "Challenges", Title: "Commit a failed write in two moves", brokers: 3, replicas: 3, Moves: 2,
		Summary: "The producer must see a failure, and the record must be committed anyway. Time is free: make your moves, then press Play.",
		Note:    "Messages that have left a broker still arrive after it dies.",
		goal:    func(w *write) bool { return w.failed && w.State == committed },
		lesson:  "A failed request may have succeeded, which is why retries need an idempotent producer.",
	},
	{
		Name: "lose-acks-all", Group: "Challenges", Title: "Lose an acks=all record in four moves", brokers: 3, replicas: 3, Moves: 4,
		Unsafe:  Rule{settings: topic.Settings{flushMessages: neverFlush}},
		Summary: "This topic acknowledges before fsync, as Kafka does by default. Wiping disks is not allowed. Time is free: press Play between moves.",
		Note:    "What is the difference between Kill and Power off?",
		goal:    func(w *write) bool { return w.Acknowledged && w.Acks == "all" && w.State == lost },
		lesson:  "Replication replaces fsync only while replicas fail independently.",
	},
})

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
