// Package course defines the phases of the course and their lessons. The maps in the README, the manual, the contents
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
	Extras   []Lesson // optional, the most useful first
	Packages []string // the directories in engine that implement the phase
}

// A Lesson is a directory in tutorials.
type Lesson struct {
	Name        string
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
		Extras:   []Lesson{{Name: "22-running-a-broker", Question: "How do you configure, monitor and restart a broker?"}},
		Packages: []string{"record", "server", "web"},
	},
	{
		Title: "the append-only log",
		Lessons: []Lesson{
			{Name: "02-append-only-log", Question: "What does it take to promise that a record is stored?"},
			{Name: "03-crashes", Question: "The power fails during an append. What can be on disk, and what may recovery truncate?"},
			{Name: "04-segments", Question: "How do you delete old records from a file that you never rewrite?"},
		},
		Extras: []Lesson{
			{Name: "20-compaction", Question: "You need only the newest record of each key. How do you delete the others?", Recommended: true},
			{Name: "16-performance", Question: "What does an append wait for?"},
			{Name: "23-corruption", Question: "A file is corrupt. When should a log refuse to open, and when should it repair itself?"},
		},
		Packages: []string{"commitlog"},
	},
	{
		Title:   "topics and partitions",
		Lessons: []Lesson{{Name: "05-topics", Question: "How do you split a stream and keep the order that you need?"}},
		Extras: []Lesson{
			{Name: "25-your-own-data", Question: "You have a file of events. How do you load it into a topic and see what is there?"},
			{Name: "24-importing", Question: "Your records are in the files of another program. How do you import them?"},
		},
		Packages: []string{"topic", "metadata"},
	},
	{
		Title: "producers and consumers",
		Lessons: []Lesson{
			{Name: "06-producers-consumers", Question: "Who remembers how far a consumer has read?"},
			{Name: "07-consumer-groups", Question: "Who reads what, and what if a member only seemed dead?"},
			{Name: "08-wire", Question: "Which bytes do a client and a broker exchange?"},
		},
		Extras: []Lesson{
			{Name: "18-exactly-once", Question: "How can each record count once, when requests are sent twice and programs crash?", Recommended: true},
			{Name: "15-real-clients", Question: "What does a Kafka client do when brokers fail, and can you be its broker?"},
			{Name: "19-migration", Question: "How does a program move to Kafka without losing its offsets?"},
		},
		Packages: []string{"stream", "consumer", "group", "kafka"},
	},
	{
		Title:    "replication",
		Lessons:  []Lesson{{Name: "09-replication", Question: "When is a record safe on several machines?"}},
		Extras:   []Lesson{{Name: "21-manual-failover", Question: "What if replicas catch up and fail over only when you tell them to?"}},
		Packages: []string{"replica", "node"},
	},
	{
		Title: "failover and recovery",
		Lessons: []Lesson{
			{Name: "10-failover", Question: "The leader is gone. Who may take its place, and what is lost?"},
			{Name: "11-recovery", Question: "The old leader returns with a record that was never committed. What must it truncate?"},
		},
		Extras: []Lesson{
			{Name: "12-failure-detection", Question: "Is a silent broker dead, or just unreachable?"},
			{Name: "14-raft-controller", Question: "Who replaces a dead controller?"},
			{Name: "17-chaos-lab", Question: "How do you find a bug that appears once in a thousand runs?"},
		},
		Packages: []string{"controller", "replica", "cluster"},
	},
}

// OnCall is the last part of the course: incidents in programs that use Kafka. It has no number.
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

// Parts iterates over the phases and then OnCall, with the heading of each.
func Parts() iter.Seq2[string, Phase] {
	return func(yield func(string, Phase) bool) {
		for n, p := range Phases {
			if !yield(Heading(n), p) {
				return
			}
		}
		yield(OnCall.Title, OnCall)
	}
}

// Heading returns the number and title of phase n.
func Heading(n int) string { return fmt.Sprintf("Phase %d: %s", n, Phases[n].Title) }

// Has reports whether the phase has a lesson or an extra of that name.
func (p Phase) Has(name string) bool {
	return slices.ContainsFunc(p.All(), func(l Lesson) bool { return l.Name == name })
}

// All returns the phase's lessons, and then its extras.
func (p Phase) All() []Lesson { return slices.Concat(p.Lessons, p.Extras) }

// TestedPackages returns the arguments of go test that select the phase's lessons and engine packages.
func (p Phase) TestedPackages() (args []string) {
	for _, l := range p.All() {
		args = append(args, "./tutorials/"+l.Name)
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

// Obsolete reports whether name is that of a renamed or removed lesson. An upgrade keeps such a file if the reader edited it.
func Obsolete(name string) bool { return Renamed[name] != "" || name == Removed }
