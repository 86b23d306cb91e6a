// Package course defines the phases of the course and their lessons. The maps in the README, the course's page, the contents
// notebook and the book are generated from it.
package course

import (
	"fmt"
	"iter"
	"slices"
)

// A Phase is a part of the course. Its number is its index in Phases.
type Phase struct {
	Title    string
	Lessons  []Lesson // to be taken in order
	Extras   []string // the names of the extras that make phase also tests
	Packages []string // the directories in engine that implement the phase
}

// A Lesson is a directory in tutorials.
type Lesson struct {
	Name        string
	After       string // for an extra, the number of the last lesson that it needs
	Question    string
	Recommended bool // an extra that most users of Kafka need
}

// Phases are the six phases of PyStream, the project whose outline the course follows.
var Phases = []Phase{
	{
		Title: "foundation",
		Lessons: []Lesson{
			{Name: "00-tour", Question: "What is a log for?"},
			{Name: "01-framing-bytes", Question: "Two records are in one file. Where does the first end, and are its bytes intact?"},
		},
		Extras:   []string{"22-running-a-broker"},
		Packages: []string{"record", "server", "web"},
	},
	{
		Title: "the append-only log",
		Lessons: []Lesson{
			{Name: "02-append-only-log", Question: "What does it take to promise that a record is stored?"},
			{Name: "03-crashes", Question: "The power fails during an append. What can be on disk, and what may recovery truncate?"},
			{Name: "04-segments", Question: "How do you delete old records from a file that you never rewrite?"},
		},
		Extras:   []string{"20-compaction", "16-performance", "23-corruption"},
		Packages: []string{"commitlog"},
	},
	{
		Title:    "topics and partitions",
		Lessons:  []Lesson{{Name: "05-topics", Question: "How do you split a stream and keep the order that you need?"}},
		Extras:   []string{"25-your-own-data"},
		Packages: []string{"topic", "metadata"},
	},
	{
		Title: "producers and consumers",
		Lessons: []Lesson{
			{Name: "06-producers-consumers", Question: "Who remembers how far a consumer has read?"},
			{Name: "07-consumer-groups", Question: "Who reads what, and what if a member only seemed dead?"},
			{Name: "08-wire", Question: "Which bytes do a client and a broker exchange?"},
		},
		Extras:   []string{"18-exactly-once", "15-real-clients", "19-migration"},
		Packages: []string{"stream", "consumer", "group", "internal/broker/kafka"},
	},
	{
		Title:    "replication",
		Lessons:  []Lesson{{Name: "09-replication", Question: "When is a record safe on several machines?"}},
		Extras:   []string{"21-manual-failover"},
		Packages: []string{"replica", "node"},
	},
	{
		Title: "failover and recovery",
		Lessons: []Lesson{
			{Name: "10-failover", Question: "The leader is gone. Who may take its place, and what is lost?"},
			{Name: "11-recovery", Question: "The old leader returns with a record that was never committed. What must it truncate?"},
		},
		Extras:   []string{"12-failure-detection", "14-raft-controller", "17-chaos-lab"},
		Packages: []string{"controller", "replica", "cluster"},
	},
}

// OnCall follows the phases: incidents in programs that use Kafka. It has no number.
var OnCall = Phase{
	Title: "On call",
	Lessons: []Lesson{
		{Name: "26-billed-twice", Question: "Two orders were charged twice. Is it one bug or two?"},
		{Name: "27-vanished-orders", Question: "Four confirmed orders never shipped, and the lag is 0. Where are they?"},
		{Name: "28-endless-rebalance", Question: "You added an instance to clear a backlog. Why has all progress stopped?"},
		{Name: "29-growing-lag", Question: "Two partitions are falling behind. Would more instances help?"},
		{Name: "30-stopped-consumers", Question: "Every write succeeds, and the consumer is healthy. Why does it get nothing?"},
		{Name: "31-rolling-restart", Question: "One broker of five is down. Why do some orders fail?"},
	},
}

// Extras are the optional lessons.
var Extras = Phase{
	Title: "Extras",
	Lessons: []Lesson{
		{Name: "12-failure-detection", After: "11", Question: "Could brokers do without a controller, and each work out who leads?"},
		{Name: "14-raft-controller", After: "10", Question: "Who replaces a dead controller?"},
		{Name: "15-real-clients", After: "10", Question: "The connection breaks during a write. Should the client send it again?"},
		{
			Name: "16-performance", After: "02",
			Question: "The benchmark says that p99 is 10 ms, so why do users wait a second?",
		},
		{Name: "17-chaos-lab", After: "11", Question: "How do you find a bug that appears once in a thousand runs?"},
		{Name: "18-exactly-once", After: "08", Question: "How can each record count once, when requests are sent twice and programs crash?", Recommended: true},
		{Name: "19-migration", After: "07", Question: "How does a program move to Kafka without skipping or repeating records?"},
		{Name: "20-compaction", After: "04", Question: "You need only the newest record of each key. How do you delete the others?", Recommended: true},
		{Name: "21-manual-failover", After: "11", Question: "What if replicas catch up and fail over only when you tell them to?"},
		{Name: "22-running-a-broker", After: "09", Question: "How do you configure, monitor and restart a broker?"},
		{Name: "23-corruption", After: "06", Question: "A bit flips in an old record. How do you repair the log, and lose as little as possible?"},
		{Name: "25-your-own-data", Question: "You have a file of events. How do you load it into a topic and see what is there?"},
	},
}

// Parts iterates over the course in reading order: the phases, OnCall and Extras, with the heading of each.
func Parts() iter.Seq2[string, Phase] {
	return func(yield func(string, Phase) bool) {
		for n, p := range Phases {
			if !yield(Heading(n), p) {
				return
			}
		}
		if yield(OnCall.Title, OnCall) {
			yield(Extras.Title, Extras)
		}
	}
}

// Heading returns the number and title of phase n.
func Heading(n int) string { return fmt.Sprintf("Phase %d: %s", n, Phases[n].Title) }

// Has reports whether the phase has a lesson of that name.
func (p Phase) Has(name string) bool {
	return slices.ContainsFunc(p.Lessons, func(l Lesson) bool { return l.Name == name })
}

// TestedPackages returns the arguments of go test that select the phase's lessons, extras and engine packages.
func (p Phase) TestedPackages() (args []string) {
	for _, l := range p.Lessons {
		args = append(args, "./tutorials/"+l.Name)
	}
	for _, name := range p.Extras {
		args = append(args, "./tutorials/"+name)
	}
	for _, dir := range p.Packages {
		args = append(args, "./engine/"+dir)
	}
	return args
}

// Renamed maps the names that lessons had until release 1.2 to their current names. Readers have copies under the old ones.
var Renamed = map[string]string{
	"00-setting-out":               "00-tour",
	"12-who-is-alive":              "12-failure-detection",
	"14-a-controller-that-agrees":  "14-raft-controller",
	"16-where-the-microseconds-go": "16-performance",
	"19-leaving-home":              "19-migration",
	"20-the-last-word":             "20-compaction",
	"21-by-command":                "21-manual-failover",
	"23-what-a-log-refuses":        "23-corruption",
	"24-from-another-system":       "24-importing",
}

// Removed is the lesson that only pointed to others until release 1.2.
const Removed = "13-what-a-quorum-is"

// Merged maps each lesson of release 1.3 that became a part of another to that lesson.
var Merged = map[string]string{"24-importing": "19-migration"}

// Obsolete reports whether name is that of a renamed, merged or removed lesson. An upgrade keeps such a file if the reader edited it.
func Obsolete(name string) bool { return Renamed[name] != "" || Merged[name] != "" || name == Removed }
