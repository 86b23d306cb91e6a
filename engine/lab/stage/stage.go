// Package stage (teaching API) runs a cluster deterministically, in one goroutine and in virtual time.
// The brokers are the real ones (package service). Their disks, network and clock are simulated, and the caller injects faults.
// It is the place to start an experiment with failures, in a notebook or in a test. [Stage.StartTopicLoad] measures what a
// failure costs, and [Sweep] repeats an experiment over many seeds.
//
// A method panics if it has to act on or look into a broker that does not exist. For an unknown partition, a query
// returns an empty result (only Sums and Epochs panic), and a request fails or is retried, as a client's would be. That,
// and any other result that is easy to misread, such as an empty read from a partition without a leader, is explained
// once on standard error.
//
// The Until methods wait for up to a minute of virtual time, and Read waits for a leader for up to
// 10 seconds. A long Options.SessionTimeout raises these limits to ten and five times its length.
package stage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/controller/quorum"
	"logbook/engine/lab"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// BrokerID identifies a broker. IDs start at 1.
type BrokerID = replica.BrokerID

// Options configure a simulated cluster. The zero value is three brokers with the Raft-based controller.
type Options struct {
	Brokers    int
	Controller string
	MinInSync  int            // the default min.insync.replicas
	LagTimeout time.Duration  // replica.lag.time.max.ms; the default is 1 s
	Design     service.Design // replaces parts of the brokers' logic; the default is the engine's own
	Latency    time.Duration  // one-way network latency; the default is 1 ms
	Settings   topic.Settings // applied to every topic that CreateTopic creates

	// SessionTimeout is how long the controller waits for a silent broker before it elects other
	// leaders (broker.session.timeout.ms). It is a multiple of 100 ms from 200 ms to a minute. The
	// default is 500 ms, and Kafka's is 9 s.
	SessionTimeout time.Duration

	// KafkaTimeouts replaces the stage's short default timeouts with Apache Kafka's: a SessionTimeout
	// of 9 s, a LagTimeout of 30 s that also applies to a disconnected follower, a DeliveryTimeout of
	// 2 minutes with 30 s for each request, and a session timeout of 45 s for consumers.
	KafkaTimeouts bool

	// Racks has the rack of each broker, such as {"east", "east", "west"}. The replicas of a partition
	// are spread over as many racks as possible. Brokers may then be left out.
	Racks []string

	// Seed, unless it is 0, varies the run: each message takes 0.5 to 1.5 times Latency, and the
	// brokers and loads start at different moments, and the brokers draw other election timeouts. The
	// same seed gives the same run.
	Seed int
}

// Stage is a simulated cluster. It is not safe for concurrent use.
type Stage struct {
	opt           Options
	timeouts      timeouts
	began         time.Time
	now           time.Time
	events        eventQueue
	noTimerBefore time.Time // no broker has a timer that is due earlier; zero if that is unknown
	stalled       int       // the number of events run since the clock last advanced, used to detect a livelock
	brokers       []*broker
	cut           map[[2]BrokerID]bool // links that drop messages, by sender and receiver
	isolated      map[BrokerID]bool    // brokers that are currently cut off from the network
	slow          map[BrokerID]time.Duration
	lagging       map[BrokerID]bool // brokers whose replication is stalled
	messages      []*Message        // in flight, oldest first
	raft          *raftDiagram
	records       *lab.Recorder
	chance        chance

	isUnwatched bool // records is off, as in a sweep until Watch

	loads          []*Load
	loaded         int  // the number of records that loads have created
	areLoadsPaused bool // since a call of Stop
	committed      committedLogs
	processedAt    map[groupValue]time.Duration
	unprocessed    map[groupValue]bool     // what Group.Delays waits for
	rackLinks      map[[2]string]*rackLink // by the racks' names, in ascending order

	partitionCounts map[string]int  // of every topic that has existed
	kinds           map[string]bool // the kinds of message that InFlight can ask for
	polling         bool            // the condition of a wait is being evaluated
	awaited         []Partition     // the unknown partitions that such a condition has named
	warned          map[string]bool
	onWarning       func(text string)
}

// Brokers send a heartbeat every HealthEvery. The default session timeout is FailAfter-1 such intervals, or 500 ms.
const (
	HealthEvery = 100 * time.Millisecond
	FailAfter   = 6
)

const defaultSessionTimeout = (FailAfter - 1) * HealthEvery

// timeouts are the defaults that Options.KafkaTimeouts chooses between.
type timeouts struct {
	session, lag, unreachable, write   time.Duration // of brokers; zero is the engine's default
	delivery, request                  time.Duration // of loads
	consumerSession, consumerHeartbeat time.Duration
}

var (
	shortTimeouts = timeouts{
		session: defaultSessionTimeout, lag: time.Second, delivery: 2 * time.Second, request: time.Hour,
		consumerSession: time.Second, consumerHeartbeat: 200 * time.Millisecond,
	}
	kafkaTimeouts = timeouts{
		session: 9 * time.Second, lag: 30 * time.Second, write: 30 * time.Second,
		delivery: 2 * time.Minute, request: 30 * time.Second,
		consumerSession: 45 * time.Second, consumerHeartbeat: 3 * time.Second,
	}
)

// Open creates a cluster and starts its brokers.
func Open(opt Options) *Stage { return open(opt, printWarning) }

func open(opt Options, onWarning func(string)) *Stage {
	limits := shortTimeouts
	if opt.KafkaTimeouts {
		limits = kafkaTimeouts
		limits.unreachable = cmp.Or(opt.LagTimeout, limits.lag)
	}

	opt.Brokers = cmp.Or(opt.Brokers, len(opt.Racks), 3)
	opt.Controller = cmp.Or(opt.Controller, quorum.Name)
	opt.LagTimeout = cmp.Or(opt.LagTimeout, limits.lag)
	opt.Latency = cmp.Or(opt.Latency, time.Millisecond)
	opt.SessionTimeout = cmp.Or(opt.SessionTimeout, limits.session)
	opt.Settings = maps.Clone(opt.Settings)
	if opt.Latency < 0 {
		panic("stage: Options.Latency is negative; use 0 for the default")
	}
	if opt.Brokers < 0 {
		panic("stage: Options.Brokers is negative; use 0 for the default")
	}
	if len(opt.Racks) > 0 && (len(opt.Racks) != opt.Brokers || slices.Contains(opt.Racks, "")) {
		panic(fmt.Sprintf("stage: Options.Racks is %q; name a rack for each of the %d brokers", opt.Racks, opt.Brokers))
	}
	if d := opt.SessionTimeout; d < 2*HealthEvery || d > time.Minute || d%HealthEvery != 0 {
		panic(fmt.Sprintf("stage: Options.SessionTimeout is %v; "+
			"use a multiple of 100ms from 200ms to 1m, such as 9 * time.Second", d))
	}

	s := &Stage{
		opt: opt, began: time.Unix(1_700_000_000, 0), records: lab.Record(opt.Brokers), raft: newRaftDiagram(opt.Brokers),
		cut: map[[2]BrokerID]bool{}, isolated: map[BrokerID]bool{}, slow: map[BrokerID]time.Duration{},
		partitionCounts: map[string]int{}, warned: map[string]bool{}, kinds: map[string]bool{"Fetch": true, "FetchResponse": true, "NewLeader": true},
		lagging: map[BrokerID]bool{}, chance: newChance(opt.Seed), onWarning: onWarning,
		timeouts: limits, processedAt: map[groupValue]time.Duration{}, rackLinks: map[[2]string]*rackLink{},
	}
	s.now = s.began
	s.committed = committedLogs{ends: map[Partition]committedEnd{}, offsets: map[groupPartition]int64{}}
	for id := range BrokerID(opt.Brokers) {
		s.brokers = append(s.brokers, &broker{id: id + 1, disk: vfs.NewMem()})
	}
	for i, rack := range opt.Racks {
		s.brokers[i].rack = rack
	}
	for _, b := range s.brokers {
		s.Start(b.id)
		s.stagger()
	}
	return s
}
