package kafkatest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/schedule"
)

// LoadOptions configure a [Load].
type LoadOptions struct {
	// Rate is the number of records a second, for all partitions together. The default is 100.
	Rate int
	// Value, if set, returns the value of the record with an ID, such as "orders-17". By default,
	// the value is the ID.
	Value func(id string) string
}

const maxRate = 10_000

// A Load writes records at a steady rate, and reports how a group's instances handled them.
type Load struct {
	c            *Cluster
	group, topic string
	partitions   int
	client       *kgo.Client
	began        time.Time
	rebalances   int // before it began
	stopWriting  func()
	report       *Report

	records []*loadRecord // guarded by c.ledger.mu
}

// A loadRecord is a record of a load, and what became of it.
type loadRecord struct {
	group     string
	partition int32
	offset    int64
	err       error // of the write
	created   time.Time
	handled   []time.Time
}

// A ledger holds what a cluster's loads and instances have done.
type ledger struct {
	mu          sync.Mutex
	records     map[string]*loadRecord // by ID
	unknownID   *string                // the last that was passed to Handled
	generations map[string]int32       // the highest that an instance has sent, by group
}

// StartLoad starts to write records without keys to the partitions of a topic, in turn. group is
// the consumer group whose instances pass each record's ID to [Process.Handled]. The producer is
// idempotent, and retries until Stop gives up.
func (c *Cluster) StartLoad(group, topic string, opt LoadOptions) *Load {
	c.t.Helper()
	if opt.Rate < 0 || opt.Rate > maxRate {
		c.t.Fatalf("kafkatest: LoadOptions.Rate is %d; use 1 to %d records a second", opt.Rate, maxRate)
	}

	client := c.kafkaClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MaxBufferedRecords(math.MaxInt32))
	c.t.Cleanup(client.Close)
	topics, err := kadm.NewClient(client).ListTopics(context.Background())
	if err != nil {
		c.t.Fatalf("kafkatest: cannot list the topics: %v", err)
	}
	if !topics.Has(topic) {
		c.t.Fatalf("kafkatest: topic %q does not exist; add it to Options.Topics", topic)
	}

	l := &Load{c: c, group: group, topic: topic, partitions: len(topics[topic].Partitions), client: client}
	l.began, l.rebalances = time.Now(), c.ledger.generation(group)

	period := time.Second / time.Duration(cmp.Or(opt.Rate, 100))
	first := l.began.Add(rand.New(rand.NewPCG(c.seed, 1)).N(period))
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	writing.Go(func() {
		for at := first; schedule.Sleep(ctx, time.Until(at)) == nil; at = at.Add(period) {
			l.write(at, opt.Value)
		}
	})
	l.stopWriting = func() {
		cancel()
		writing.Wait()
	}
	c.t.Cleanup(l.stopWriting)
	return l
}

func (l *Load) write(created time.Time, makeValue func(id string) string) {
	ledger := &l.c.ledger
	ledger.mu.Lock()
	r := &loadRecord{group: l.group, partition: int32(len(l.records) % l.partitions), created: created}
	value := fmt.Sprint(l.topic, "-", len(ledger.records)+1)
	ledger.records[value] = r
	l.records = append(l.records, r)
	ledger.mu.Unlock()

	if makeValue != nil {
		value = makeValue(value)
	}
	sent := &kgo.Record{Topic: l.topic, Partition: r.partition, Value: []byte(value), Timestamp: created}
	l.client.TryProduce(context.Background(), sent, func(sent *kgo.Record, err error) {
		ledger.mu.Lock()
		defer ledger.mu.Unlock()
		r.offset, r.err = sent.Offset, err
	})
}

// Handled tells a [Load] that the service has done the work for the record with an ID. It has no
// effect in a sweep, once the process is gone, or if the process has joined only other groups than
// the load's. It may be called inside an effect of Call or Do.
func (p *Process) Handled(id string) {
	p.awaitThaw()
	if p.run != nil || p.os.Gone() {
		return
	}
	if !p.connected.Load() {
		p.fail("handled a record without its process's connections, so no kill could cut it off. %s", wiringAdvice)
	}

	p.mu.Lock()
	groups := maps.Clone(p.groups)
	p.mu.Unlock()

	ledger := &p.cluster.ledger
	ledger.mu.Lock()
	defer ledger.mu.Unlock()
	switch r := ledger.records[id]; {
	case r == nil:
		ledger.unknownID = &id
	case groups[r.group] || len(groups) == 0:
		r.handled = append(r.handled, time.Now())
	}
}

// Stop ends the load, waits until the group has committed all its records, and returns the report.
// So leave an instance running. It fails the test if the group makes no progress for 10 minutes of
// virtual time, or 2 of real time.
func (l *Load) Stop() Report {
	c := l.c
	c.t.Helper()
	if l.report != nil {
		return *l.report
	}

	l.stopWriting()
	l.awaitGroup(l.flush())

	var unknownID *string
	c.betweenEffects(func() { // so that the test may read its fakes
		c.ledger.mu.Lock()
		defer c.ledger.mu.Unlock()
		l.report, unknownID = new(l.newReport()), c.ledger.unknownID
	})

	switch r := l.report; {
	case r.Acknowledged == 0:
		c.t.Fatal("kafkatest: the load has written nothing; let time pass before Stop, with time.Sleep")
	case r.Lost == r.Acknowledged && unknownID != nil:
		c.t.Fatalf("kafkatest: Process.Handled got %q, but needs a record's ID, such as %q",
			*unknownID, l.topic+"-1")
	case r.Lost == r.Acknowledged:
		c.t.Fatal("kafkatest: no record was handled; the service must pass each record's ID to Process.Handled")
	}
	return *l.report
}

// flush waits until all records are acknowledged, and returns the last offset in each partition.
func (l *Load) flush() map[int32]int64 {
	c := l.c
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
	defer cancel()
	err := l.client.Flush(ctx)

	last := map[int32]int64{}
	c.ledger.mu.Lock()
	for _, r := range l.records {
		last[r.partition], err = r.offset, cmp.Or(err, r.err)
	}
	c.ledger.mu.Unlock()

	if err != nil {
		c.t.Fatalf("kafkatest: the load cannot write to topic %q: %v; end the brokers' faults before Stop",
			l.topic, err)
	}
	return last
}

// awaitGroup waits until the group has committed past the offsets. Handling each record once is
// not enough, since the duplicates of a kill come only after the session timeout.
func (l *Load) awaitGroup(last map[int32]int64) {
	c := l.c
	c.t.Helper()

	var idle time.Duration // a sum of pauses, so that a stall of the test counts as only one
	for waiting := -1; ; {
		isRunning, causes := false, ""
		for _, i := range c.startedInstances() {
			isRunning = isRunning || !i.p.os.Gone()
			i.requireNoProblem()
			if text := i.unseenError(); text != "" {
				causes += "\n" + text
			}
			if i.p.thawed.Load() != nil && !i.p.os.Gone() {
				causes += "\n" + i.p.name + " is frozen; call Thaw or Kill"
			}
		}
		if len(c.effects) > 0 {
			causes += "\nan effect of Call or Do is running; it must not wait, or call Freeze or Kill"
		}

		// This fails for a group that does not exist yet.
		committed, _ := kadm.NewClient(l.client).FetchOffsets(context.Background(), l.group)
		maps.DeleteFunc(last, func(partition int32, offset int64) bool {
			o, ok := committed.Lookup(l.topic, partition)
			return ok && o.At > offset
		})
		if n := l.countUnhandled(); n != waiting {
			waiting, idle = n, 0
		}

		// A service that commits early may still be at work.
		switch {
		case len(last) == 0 && (waiting == 0 || idle >= virtualTiming.settle):
			return
		case len(last) > 0 && !isRunning:
			c.t.Fatalf("kafkatest: group %q has not caught up, and no instance is running; "+
				"start one before Load.Stop%s", l.group, causes)
		case idle >= c.patience():
			c.t.Fatalf("kafkatest: group %q has not caught up: for %v it has handled nothing new, and has not "+
				"committed the end of partitions %v of topic %q. Check the group's name, and that the service "+
				"commits and uses its process's connections%s",
				l.group, idle, slices.Sorted(maps.Keys(last)), l.topic, causes)
		}

		pause := max(100*time.Millisecond, idle/20)
		time.Sleep(pause)
		idle += pause
	}
}

func (l *Load) countUnhandled() (n int) {
	l.c.ledger.mu.Lock()
	defer l.c.ledger.mu.Unlock()
	for _, r := range l.records {
		if r.handled == nil {
			n++
		}
	}
	return n
}

func (l *ledger) noteGeneration(group string, generation int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.generations[group] = max(l.generations[group], generation)
}

func (l *ledger) generation(group string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int(l.generations[group])
}
