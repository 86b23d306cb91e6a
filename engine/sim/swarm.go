package sim

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"logbook/engine/controller"
	"logbook/engine/internal/defaults"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// recoveryLimit is how long a swarm test waits for the cluster to start, and to recover after fault injection stops.
const recoveryLimit = 90 * time.Second

// swarm is the state of a simulation that enables a random subset of features ("swarm testing"). It holds the
// simulated clients and a model of what the cluster should contain.
type swarm struct {
	w         *world
	topic     *metadata.Topic // the clients' view of the test topic; nil while the topic is being recreated
	writes    []*keyedWrite   // every record sent so far, indexed by its ID
	logs      map[logID]*logModel
	commits   map[string]offsetCommit // each group's last acknowledged offset commit
	clients   []*swarmClient
	admin     *swarmClient
	adminJobs []func(done func()) // a queue of admin operations; the first is running
	replaced  *broker             // the broker whose disk was replaced, if any
	faultsEnd time.Time
	draining  bool // fault injection has ended, and each client stops after one more unit of work
	exercised map[string]bool
}

func (c Config) swarmSpec() controller.TopicSpec {
	return controller.TopicSpec{Name: swarmTopic, Partitions: 2, Replication: swarmReplicas, Settings: c.topicSettings()}
}

// tuneForSwarm configures a broker for a swarm test. Failure detection uses the production timeouts, while retention
// and compaction run often.
func tuneForSwarm(c *service.Config) {
	c.HealthEvery, c.FailAfter = defaults.HealthEvery, 0
	c.RequestTimeout, c.MaintainEvery = clientTimeout, 700*time.Millisecond
	c.Log.SegmentBytes = 8 << 10
}

// runSwarm runs the clients while it injects the scheduled faults, waits for the cluster to recover, and checks every
// replica.
func (w *world) runSwarm(steps []Step) Result {
	s := &swarm{w: w, logs: map[logID]*logModel{}, commits: map[string]offsetCommit{}, exercised: map[string]bool{}}
	w.clients, w.draw.quiet = &clients{w: w}, true
	w.tracef("features %v, topic settings %v", w.cfg.Features, w.cfg.topicSettings())
	s.topic, s.faultsEnd = s.newestImage().Topic(swarmTopic), w.now.Add(w.cfg.Length)
	s.startClients()
	for _, step := range steps {
		w.runAfter(step.At, func() { s.step(step) })
	}
	s.run()
	r := w.result(steps)
	for _, x := range s.writes {
		if x.offset >= 0 {
			r.Written++
		}
	}
	r.Exercised = slices.DeleteFunc(slices.Clone(w.cfg.Features), func(f string) bool { return !s.exercised[f] })
	return r
}

func (s *swarm) run() {
	w := s.w
	defer func() {
		if p := recover(); p != nil { // report a panic as a violation, so that the run can be replayed from its seed and minimized
			w.checks.violation("panic: %v", p)
			w.tracef("%s", debug.Stack())
		}
	}()
	w.runFor(w.cfg.Length)
	// Stop injecting faults, except for replication delays: followers must be able to catch up over a slow link.
	w.endFaults()
	s.draining = true
	for deadline := w.now.Add(recoveryLimit); len(w.checks.found) == 0; {
		w.runFor(500 * time.Millisecond)
		s.recoverEmptyPartitions()
		err := s.checkRecovered()
		if err == nil {
			break
		}
		if w.now.After(deadline) {
			w.checks.violation("%v, %v after the faults stopped", err, recoveryLimit)
		}
	}
}

func (w *world) runFor(d time.Duration) { w.run(w.now.Sub(w.zero) + d) }

// newestImage returns the metadata image of the running broker that has applied the most metadata records.
func (s *swarm) newestImage() *metadata.Image {
	image, applied := new(metadata.Image), uint64(0)
	for _, b := range s.w.brokers {
		if b.up && b.service.Decisions() > applied {
			image, applied = b.service.Image(), b.service.Decisions()
		}
	}
	return image
}

// faultFeatures maps each kind of injected fault to its name in the coverage report. A fault counts only if it hits a
// running broker.
var faultFeatures = map[string]string{
	"kill": longOutage, "crash": powerFailure, "lose disk": replacedDisk, "delay replication": slowLink,
	"cut": networkFaults, "lossy": networkFaults, "slow": networkFaults, "pause": networkFaults,
}

func (s *swarm) step(step Step) {
	if f, ok := faultFeatures[step.What]; ok && (step.What == "lossy" || s.w.brokers[step.A-1].up) {
		s.exercised[f] = true
	}
	s.w.step(step)
	switch step.What {
	case "lose disk":
		s.replaced = s.w.brokers[step.A-1]
	case "flip bit":
		s.flipBit(s.w.brokers[step.A-1])
	case "delete records":
		s.administer(s.deleteRecords)
	case "add partition":
		s.administer(s.addPartition)
	case "recreate topic":
		s.administer(s.recreateTopic)
	}
}

// flipBit corrupts a random segment of the topic.
func (s *swarm) flipBit(b *broker) {
	rng := s.w.random(forDisk + uint64(b.id))
	dir := topic.PartitionDir("broker/topics/"+swarmTopic, rng.IntN(2))
	names, _ := b.disk.ReadDir(dir) // ignore the error: a broker without this replica has no segment to corrupt
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	if len(names) == 0 {
		return
	}
	name := dir + "/" + names[rng.IntN(len(names))]
	position := rng.Float64()
	b.disk.Edit(name, func(data []byte) []byte {
		if used := len(bytes.TrimRight(data, "\x00")); used > 0 {
			at := int(position * float64(used))
			data[at] ^= 1 << (at % 8)
			s.exercised[bitFlip] = true
			s.w.tracef("byte %d of %d is corrupt in %s", at, used, name)
		}
		return data
	})
}

// administer queues an administrative operation. Such operations run one at a time.
func (s *swarm) administer(job func(done func())) {
	var next func()
	next = func() {
		if s.adminJobs = s.adminJobs[1:]; len(s.adminJobs) > 0 {
			s.adminJobs[0](next)
		}
	}
	if s.adminJobs = append(s.adminJobs, job); len(s.adminJobs) == 1 {
		job(next)
	}
}

// deleteRecords deletes all acknowledged records of a partition, or all but a few.
func (s *swarm) deleteRecords(done func()) {
	c := s.admin
	c.topic = s.topic
	log := s.log(c.topic.ID, c.rng.IntN(len(c.topic.Partitions)))
	below := max(0, log.end-c.rng.Int64N(2)*c.rng.Int64N(10))
	log.deletedBelow = max(log.deletedBelow, below)
	call(c, request[int64]{name: "DeleteRecords", to: c.leaderOf(log.partition), send: func(b *service.Service, reply func(int64, error)) {
		b.DeleteRecords(log.partition, below, reply)
	}}, func(start int64) {
		s.w.tracef("%s starts at %d", log.partition, start)
		s.exercised[deleteRecords] = s.exercised[deleteRecords] || start > 0
		done()
	})
}

func (s *swarm) addPartition(done func()) {
	want := len(s.topic.Partitions) + 1
	s.changeTopic(func(t *metadata.Topic) bool { return t != nil && len(t.Partitions) == want }, func(b *service.Service, reply func(error)) {
		b.ChangeTopic(controller.TopicChange{Name: swarmTopic, Partitions: want}, reply)
	}, done)
}

func (s *swarm) recreateTopic(done func()) {
	s.topic = nil
	s.changeTopic(func(t *metadata.Topic) bool { return t == nil }, func(b *service.Service, reply func(error)) {
		b.ChangeTopic(controller.TopicChange{Name: swarmTopic, Delete: true}, reply)
	}, func() {
		s.changeTopic(func(t *metadata.Topic) bool { return t != nil }, func(b *service.Service, reply func(error)) {
			b.CreateTopic(s.w.cfg.swarmSpec(), func(_ *metadata.Topic, err error) { reply(err) })
		}, func() {
			s.exercised[recreatedTopic] = true
			done()
		})
	})
}

// changeTopic retries a topic change until it appears in the active controller's metadata, and then updates the
// clients' view of the topic.
func (s *swarm) changeTopic(applied func(*metadata.Topic) bool, command func(*service.Service, func(error)), done func()) {
	c := s.admin
	c.topic = nil
	call(c, request[*metadata.Topic]{name: "topic change", to: c.activeController, send: func(b *service.Service, reply func(*metadata.Topic, error)) {
		switch t := b.Image().Topic(swarmTopic); {
		case b.ControllerID() != b.ID() || b.CutOff():
			reply(nil, errTimeout)
		case applied(t):
			reply(t, nil)
		default:
			command(b, func(err error) { reply(nil, errors.Join(errTimeout, err)) })
		}
	}}, func(t *metadata.Topic) {
		s.topic = t
		if t != nil {
			s.w.tracef("topic %v has %d partitions", t.ID, len(t.Partitions))
		}
		done()
	})
}

// recoverEmptyPartitions simulates an administrator who runs "logbook recover" on empty, offline partitions. A new
// partition ends up in that state if its only in-sync replica loses its disk before the first write.
func (s *swarm) recoverEmptyPartitions() {
	t := s.newestImage().Topic(swarmTopic)
	if t == nil {
		return
	}
	for id, a := range t.Partitions {
		log, b := s.log(t.ID, id), s.w.brokers[a.ISR[0]-1]
		if !b.up || b != s.replaced || log.end > 0 || len(slices.Compact(slices.Concat(a.ISR, a.Eligible, a.Restarted))) > 1 {
			continue
		}
		if _, missing := errors.AsType[*node.MissingReplicaError](b.service.Problem(log.partition)); missing {
			s.w.tracef("the operator recovers %s on broker %d", log.partition, b.id)
			b.service.Recover(log.partition, func(error) {})
		}
	}
}

func (s *swarm) newClient(name string) *swarmClient {
	id := len(s.clients) + 1
	c := &swarmClient{swarm: s, id: id, name: name, rng: rand.New(rand.NewPCG(s.w.cfg.Seed, forClient+uint64(id)))}
	s.clients = append(s.clients, c)
	return c
}

func (s *swarm) startClients() {
	s.admin = s.newClient("admin")
	// The admin client has no workload loop to wait for, so it starts out finished. Its pending operations are tracked in
	// adminJobs.
	s.admin.finished = true
	s.newClient("consumer").start((&swarmConsumer{}).consume)
	s.newClient("plain producer").start((&swarmProducer{}).producePlain)
	for _, n := range []string{"1", "2"} {
		if s.w.cfg.has(idempotence) {
			s.newClient("idempotent producer " + n).start((&swarmProducer{}).produceIdempotent)
		}
		if s.w.cfg.has(transactions) {
			s.newClient("transactional producer " + n).start((&swarmProducer{implicit: n == "2"}).produceTransaction)
		}
	}
	if s.w.cfg.has(idempotence) {
		s.newClient("native producer").start((&nativeProducer{}).produce)
	}
}
