package sim

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

// Fault is a kind of fault.
type Fault string

const (
	Crash     Fault = "crash"      // a power failure, which may lose unsynced writes
	Cut       Fault = "cut"        // a network partition, in one direction or both
	Lossy     Fault = "lossy"      // any message may be dropped, duplicated or delayed
	DiskError Fault = "disk error" // a broker's disk fails some operations
	Slow      Fault = "slow"       // messages to and from a broker are delayed
	Silence   Fault = "silence"    // a group member hangs and later resumes
	Pause     Fault = "pause"      // a broker's process is suspended and later resumes
	Drift     Fault = "drift"      // a broker's clock runs up to 10% fast or slow
	Rot       Fault = "rot"        // a bit flips on the disk of one broker
	Move      Fault = "move"       // a partition reassignment is started or canceled
	Vote      Fault = "vote"       // a voter is added to or removed from the controller quorum
	OldDisk   Fault = "old disk"   // one broker crashes and restarts from an old snapshot of its disk
	LostDisk  Fault = "lost disk"  // one broker crashes and restarts with an empty disk
	// RotNext tests failover to a corrupt replica. It flips a bit in the log of the follower that would be elected next,
	// and then crashes the leader. A run corrupts only one broker this way.
	RotNext   Fault = "rot next"
	FullDisk  Fault = "full disk"  // writes to a broker's disk fail with ENOSPC
	LostReply Fault = "lost reply" // the network drops some of the group coordinator's responses
	Again     Fault = "again"      // a topic is deleted and created again under the same name, repeatedly
)

// AllFaults lists the faults that are safe to inject in the same run. It omits those that destroy data, since together
// they could remove every copy of a record.
var AllFaults = []Fault{Crash, Cut, Lossy, Slow, DiskError, Silence, Pause, Drift}

// EveryFault extends AllFaults with two faults that destroy data: bit rot and disk loss. Use it for tests that inject
// only one kind of fault per run.
var EveryFault = append(slices.Clone(AllFaults), Rot, LostDisk)

// Config describes the cluster, workload and faults of a simulation.
type Config struct {
	Seed    uint64 `json:"seed"`
	Brokers int    `json:"brokers"`
	// Deciding is the number of dedicated controllers, as with process.roles=controller. They get the highest node IDs.
	// If it is 0, every node is both broker and controller.
	Deciding int `json:"deciding,omitempty"`
	// Controller selects how partition leaders are elected: "manual" (on an administrator's request), "first-alive" (each
	// broker decides locally, from heartbeats) or "quorum" (by a Raft-based controller, as in KRaft).
	Controller string        `json:"controller"`
	Acks       string        `json:"acks"` // the producers' acks setting: "leader", "all" or "quorum"
	MinInSync  int           `json:"min_in_sync"`
	Faults     []Fault       `json:"faults"`
	Length     time.Duration `json:"length"` // how long faults are injected
	// Transactions adds transactional producers.
	Transactions bool `json:"transactions,omitempty"`
	// Unsynced sets flush.messages=1000 on the workload's topics, so that brokers acknowledge writes before fsync.
	Unsynced bool `json:"unsynced,omitempty"`
	// Features, if not empty, makes the run a swarm test of the named features and faults, such as compaction and slow
	// links, in place of the standard workload. [SwarmConfig] picks a random set.
	Features []string `json:"features,omitempty"`
}

func (c Config) withDefaults() (Config, replica.Acks, error) {
	c.Brokers = cmp.Or(c.Brokers, 3)
	c.Controller = cmp.Or(c.Controller, "manual")
	c.Acks = cmp.Or(c.Acks, "quorum")
	c.MinInSync = cmp.Or(c.MinInSync, 2)
	c.Length = cmp.Or(c.Length, 20*time.Second)
	acks, err := replica.ParseAcks(c.Acks)
	if err == nil {
		_, err = controller.KindByName(c.Controller, c.Brokers)
	}
	if err == nil && (c.Brokers < 1 || c.Brokers > 9) {
		err = fmt.Errorf("sim: cannot simulate %d brokers; use from 1 to 9", c.Brokers)
	}
	if err == nil && (c.Deciding < 0 || c.Deciding >= c.Brokers || c.Deciding > 0 && c.Controller != "quorum") {
		err = fmt.Errorf("sim: cannot run %d of %d nodes as dedicated controllers with controller type %q; use type \"quorum\" and keep at least one broker",
			c.Deciding, c.Brokers, c.Controller)
	}
	if err == nil {
		err = c.checkFeatures()
	}
	return c, acks, err
}

// Step is one timed event in a simulation: a fault, the end of a fault, or an operation. A is the number of the target,
// starting at 1: a broker, group member, producer or partition. What is one of these actions:
//
//	produce                     write to a topic
//	silence, speak              freeze or unfreeze a group member
//	crash                       cut a broker's power, which may lose unsynced data
//	kill                        kill a broker's process, which keeps unsynced data
//	restart                     start a stopped broker
//	pause, resume               suspend or resume a broker's process
//	drift                       change a broker's clock rate
//	cut, heal                   start or end a network partition
//	lossy, calm                 start or stop dropping, duplicating and delaying messages
//	slow, fast                  start or stop delaying a broker's messages
//	lose replies, keep replies  start or stop dropping the group coordinator's responses
//	delay replication           delay a broker's replication messages by N ms
//	lose disk                   erase a broker's disk
//	copy disk, old disk         take or restore a disk snapshot
//	rot                         flip a bit on a broker's disk
//	rot next                    flip a bit in the next leader's log, and crash the current leader
//	disk error, full disk       make a disk return I/O errors or ENOSPC
//	disk well                   make a failing or full disk work again
//	move                        reassign a partition
//	vote                        add or remove a Raft voter
//
// These actions require Config.Features to be set:
//
//	flip bit, repair            corrupt a broker's replica, or repair the replicas of a stopped broker
//	stop                        shut a broker down gracefully
//	crash during, kill during   stop a broker N disk operations into file operation B, and restart it
//	move off and back           reassign partition N away from a broker, and then back to it
//	recover, elect unclean      send a broker an operator's command for each partition
//	restore logs                put back some logs of a stopped broker, from its "copy disk"
//	delete records, add partition, recreate topic
type Step struct {
	At   time.Duration `json:"at"`
	What string        `json:"what"`
	A    int           `json:"a,omitempty"`
	// B is a broker ID. For "cut", messages from broker A to broker B are dropped; if B is 0, broker A is isolated
	// completely. For "move", the new replicas are on the three brokers after B; a multiple of 3 cancels the reassignment.
	B int `json:"b,omitempty"`
	// N is the percentage of messages lost for "lossy" and "lose replies", milliseconds for "delay replication", and the
	// clock rate for "drift" (1000 is real time). For "vote", a multiple of 3 adds the voter and other values remove it.
	N int `json:"n,omitempty"`
}

func (s Step) String() string { return fmt.Sprintf("%8v %s", s.At, s.what()) }

func (s Step) what() string {
	out := s.What
	if s.A > 0 {
		out += fmt.Sprintf(" %d", s.A)
	}
	if s.B > 0 {
		out += fmt.Sprintf(" -> %d", s.B)
	}
	return out
}

// Schedule is a replayable run: a configuration and its steps.
type Schedule struct {
	Config Config `json:"config"`
	Steps  []Step `json:"steps"`
}

// Encode returns the schedule as JSON.
func (s Schedule) Encode() []byte {
	data, err := json.MarshalIndent(s, "", " ")
	if err != nil {
		panic(err) // marshaling numbers and strings cannot fail
	}
	return append(data, '\n')
}

// DecodeSchedule parses and validates the output of Encode.
func DecodeSchedule(data []byte) (Schedule, error) {
	var s struct {
		Config *Config `json:"config"`
		Steps  []Step  `json:"steps"`
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	err := d.Decode(&s)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the schedule's JSON document is empty or truncated")
	}
	if err == nil && s.Config == nil {
		err = errors.New("the schedule's JSON document has no config field")
	}
	if _, more := d.Token(); err == nil && more != io.EOF {
		err = errors.New("unexpected data follows the schedule's JSON document")
	}
	if err != nil {
		return Schedule{}, fmt.Errorf("sim: cannot parse the JSON fault schedule: %w", err)
	}
	out := Schedule{*s.Config, s.Steps}
	return out, out.validate()
}

// validate returns an error for an invalid configuration or step.
func (s Schedule) validate() error {
	c, _, err := s.Config.withDefaults()
	if err != nil {
		return err
	}
	most := map[string]int{"produce": math.MaxInt, "silence": memberCount, "speak": memberCount, "move": len(parts), "rot next": len(corruptible)}
	global := []string{"heal", "lossy", "calm", "lose replies", "keep replies"}
	if c.isSwarm() {
		most = map[string]int{
			"flip bit": c.Brokers, "repair": c.Brokers, "stop": c.Brokers,
			"crash during": c.Brokers, "kill during": c.Brokers,
			"recover": c.Brokers, "elect unclean": c.Brokers, "move off and back": swarmReplicas,
			"restore logs": swarmReplicas,
		}
		for name := range swarmCommands {
			most[name] = swarmReplicas
		}
		global = append(global, "delete records", "add partition", "recreate topic", "stop compaction")
	}
	most["kill"], most["delay replication"] = c.Brokers, c.Brokers
	for _, what := range []string{
		"crash", "restart", "cut", "slow", "fast", "vote", "pause", "resume", "drift",
		"lose disk", "copy disk", "old disk", "rot", "disk error", "full disk", "disk well",
	} {
		most[what] = c.Brokers
	}
	for i, step := range s.Steps {
		a, some := most[step.What]
		wrong := ""
		switch {
		case !some && !slices.Contains(global, step.What):
			wrong = "there is no such step"
		case some && (step.A < 1 || step.A > a):
			wrong = fmt.Sprintf("a is %d; it must be from 1 to %d", step.A, a)
		case step.What == "cut" && (step.B < 0 || step.B > c.Brokers):
			wrong = fmt.Sprintf("b is %d; it must be from 0 to %d", step.B, c.Brokers)
		case step.What == "drift" && (step.N < 500 || step.N > 2000):
			wrong = fmt.Sprintf("n is %d; the clock rate must be from 500 to 2000, where 1000 is real time", step.N)
		case step.At < 0 || step.B < 0 || step.N < 0:
			wrong = "at, b and n must not be negative"
		}
		if wrong != "" {
			return fmt.Errorf("sim: invalid fault schedule: step %d, %q: %s", i+1, step.What, wrong)
		}
	}
	return nil
}

// Plan generates a random fault schedule from the configuration's seed.
func Plan(c Config) Schedule {
	c, _, _ = c.withDefaults() // ignore an invalid configuration here; running the schedule reports it
	rng := rand.New(rand.NewPCG(c.Seed, 1))
	s := Schedule{Config: c}
	if c.isSwarm() {
		s.Steps = planSwarm(c, rng)
		slices.SortStableFunc(s.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
		return s
	}
	at := func() time.Duration { return time.Duration(rng.Int64N(int64(c.Length))).Truncate(time.Millisecond) }
	broker := func() int { return 1 + rng.IntN(c.Brokers) }
	for range 30 {
		s.Steps = append(s.Steps, Step{At: at(), What: "produce", A: 1 + rng.IntN(3)})
	}
	for _, f := range c.Faults {
		of := broker
		if f == LostDisk || f == OldDisk {
			one := broker()
			of = func() int { return one }
		}
		for range 1 + rng.IntN(7) {
			s.Steps = append(s.Steps, planFault(f, at(), of, c.Brokers, rng)...)
		}
	}
	slices.SortStableFunc(s.Steps, func(a, b Step) int { return int(a.At - b.At) })
	return s
}

func planFault(f Fault, at time.Duration, broker func() int, brokers int, rng *rand.Rand) []Step {
	later := at + time.Duration(200+rng.IntN(6000))*time.Millisecond
	a, b := broker(), broker()
	// Schedule a write just before the fault, since such a write is the most likely to be lost.
	lastWrite := func(earliest time.Duration) Step {
		return Step{At: max(earliest, at-time.Duration(rng.IntN(12))*time.Millisecond), What: "produce", A: 1}
	}
	switch f {
	case Crash:
		return []Step{lastWrite(0), {At: at, What: "crash", A: a}, {At: later, What: "restart", A: a}}
	case Cut:
		if rng.IntN(3) == 0 && a != b {
			return []Step{{At: at, What: "cut", A: a, B: b}, {At: later, What: "heal"}} // block messages from broker a to broker b only
		}
		return []Step{{At: at, What: "cut", A: a}, {At: later, What: "heal"}} // isolate broker a from all other brokers
	case Lossy:
		return []Step{{At: at, What: "lossy", N: 5 + rng.IntN(90)}, {At: later, What: "calm"}}
	case Slow:
		return []Step{{At: at, What: "slow", A: a}, {At: later, What: "fast", A: a}}
	case Silence:
		m := 1 + rng.IntN(memberCount)
		return []Step{{At: at, What: "silence", A: m}, {At: later, What: "speak", A: m}}
	case Pause:
		return []Step{{At: at, What: "pause", A: a}, {At: later, What: "resume", A: a}}
	case Move:
		return []Step{{At: at, What: "move", A: 1 + rng.IntN(len(parts)), B: 1 + rng.IntN(9)}}
	case Vote:
		return []Step{{At: at, What: "vote", A: a, N: rng.IntN(3)}}
	case Drift:
		return []Step{{At: at, What: "drift", A: a, N: 900 + rng.IntN(201)}}
	case LostDisk:
		return []Step{lastWrite(0), {At: at, What: "lose disk", A: a}, {At: later, What: "restart", A: a}}
	case OldDisk:
		copied := max(0, at-time.Duration(rng.IntN(4000))*time.Millisecond)
		return []Step{
			{At: copied, What: "copy disk", A: a}, lastWrite(copied), {At: at, What: "old disk", A: a},
			{At: at + time.Duration(rng.IntN(1500))*time.Millisecond, What: "restart", A: a},
		}
	case Rot:
		return []Step{{At: at, What: "rot", A: 1}}
	case RotNext:
		steps := []Step{{At: at, What: "rot next", A: 1 + rng.IntN(len(corruptible))}}
		for id := 1; id <= brokers; id++ {
			steps = append(steps, Step{At: later, What: "restart", A: id})
		}
		return steps
	case FullDisk:
		return []Step{{At: at, What: "full disk", A: a}, {At: later, What: "disk well", A: a}}
	case LostReply:
		return []Step{{At: at, What: "lose replies", N: 20 + rng.IntN(60)}, {At: later, What: "keep replies"}}
	case DiskError:
		return []Step{{At: at, What: "disk error", A: a}, {At: later, What: "disk well", A: a}}
	}
	return nil
}
