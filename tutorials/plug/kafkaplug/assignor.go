// Package kafkaplug holds the experiment of lesson 07, which runs a reader's assignor in franz-go consumers against a
// broker process. See package plug.
package kafkaplug

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
	"logbook/engine/lab"
	"logbook/internal/fairtime"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
	"logbook/tutorials/plug"
)

// Assign is lesson 07's assignor.
type Assign = func(members []group.Subscriber, counts map[string]int) map[string][]group.Partition

const (
	brokerName   = "07-assignor"
	perPartition = 25 // records
)

var (
	counts      = map[string]int{"flights": 4, "delays": 2}
	subscribers = []group.Subscriber{
		{Member: "a", Topics: []string{"flights"}},
		{Member: "b", Topics: []string{"flights"}},
		{Member: "c", Topics: []string{"delays", "flights"}},
	}
)

// Assignor starts a broker and a group of three franz-go consumers, whose leader divides the partitions with lesson 07's
// function. It then writes to every partition and counts what each member reads.
func Assignor(assign Assign) plug.Verdict {
	return plug.Judge(assign, graded.Experiment(assign, grade.Assignor, func(name string) plug.Verdict {
		callAssignor(name, assign, subscribers) // an unsolved or broken answer needs no broker
		lab.StartBroker(brokerName)
		defer lab.StopBroker(brokerName)
		ctx, cancel := fairtime.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		seed := kgo.SeedBrokers(lab.KafkaBroker(brokerName))
		producer := lab.Must(kgo.NewClient(seed, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50*time.Millisecond)))
		defer producer.Close()
		createTopics(ctx, producer)

		g := &consumerGroup{name: name, assign: assign, abort: cancel, members: map[string]*kgo.Client{}, synced: map[string]assignment{}}
		for _, s := range subscribers {
			defer g.join(seed, s).Close()
		}
		owners := g.awaitAssignment(ctx)
		var records []*kgo.Record
		for _, p := range allPartitions() {
			for _, flight := range lab.Departures(0, perPartition) {
				records = append(records, &kgo.Record{Topic: p.Topic, Partition: int32(p.ID), Key: flight.Key, Value: flight.Value})
			}
		}
		lab.Check(producer.ProduceSync(ctx, records...).FirstErr())

		read, loads := map[group.Partition]int{}, []int{}
		for _, s := range subscribers {
			n := 0
			for n < perPartition*len(owners[s.Member]) {
				fetches := g.members[s.Member].PollFetches(ctx)
				lab.Check(ctx.Err())
				for r := range fetches.RecordsAll() {
					read[group.Partition{Topic: r.Topic, ID: int(r.Partition)}]++
					n++
				}
			}
			loads = append(loads, n)
			plug.Notef("%s reads %3d records from %v", s.Member, n, owners[s.Member])
		}
		return judge(read, loads)
	}))
}

func judge(read map[group.Partition]int, loads []int) plug.Verdict {
	var unread, shared []group.Partition
	for _, p := range allPartitions() {
		if read[p] == 0 {
			unread = append(unread, p)
		} else if read[p] > perPartition {
			shared = append(shared, p)
		}
	}
	total := perPartition * len(allPartitions())
	switch {
	case len(unread) > 0:
		return plug.Damage("nobody reads the %d records in %v, and there is no error", perPartition*len(unread), unread)
	case len(shared) > 0:
		return plug.Damage("the %d records in %v are handled by more than one member", perPartition*len(shared), shared)
	case slices.Min(loads) == 0:
		return plug.Damage("a member is idle, while another reads %d of the %d records", slices.Max(loads), total)
	}
	return plug.OK("each of the %d records is read by exactly one member", total)
}

func allPartitions() (all []group.Partition) {
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		for id := range counts[topic] {
			all = append(all, group.Partition{Topic: topic, ID: id})
		}
	}
	return all
}

func createTopics(ctx context.Context, admin *kgo.Client) {
	request := kmsg.NewPtrCreateTopicsRequest()
	for topic, n := range counts {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: int32(n), ReplicationFactor: 1})
	}
	for _, t := range lab.Must(request.RequestWith(ctx, admin)).Topics {
		lab.Check(kerr.ErrorForCode(t.ErrorCode))
	}
}

// callAssignor returns the answer's assignment with each member's partitions sorted. It stops the experiment if a client
// could not follow the assignment.
func callAssignor(name string, assign Assign, members []group.Subscriber) map[string][]group.Partition {
	topics, copies := map[string][]string{}, slices.Clone(members)
	for i, m := range members {
		topics[m.Member], copies[i].Topics = m.Topics, slices.Clone(m.Topics)
	}
	call := fmt.Sprintf("%s(%v, %v)", name, members, counts)
	owners := map[string][]group.Partition{}
	for member, partitions := range plug.Call(call, func() map[string][]group.Partition { return assign(copies, maps.Clone(counts)) }) {
		for _, p := range partitions {
			switch {
			case topics[member] == nil:
				plug.Stop("%s gives %s to %q, which is not a member", name, p, member)
			case p.ID < 0 || p.ID >= counts[p.Topic]:
				plug.Stop("%s assigns %s, which does not exist; the partition counts are %v", name, p, counts)
			case !slices.Contains(topics[member], p.Topic):
				plug.Stop("%s gives %s to %s, which subscribes only to %s", name, p, member, strings.Join(topics[member], " and "))
			}
		}
		owners[member] = slices.Compact(slices.SortedFunc(slices.Values(partitions), group.Partition.Compare))
	}
	return owners
}

// consumerGroup is a group of franz-go consumers that use the answer as their balancer.
type consumerGroup struct {
	name    string // of the answer
	assign  Assign
	abort   func()
	members map[string]*kgo.Client

	mu     sync.Mutex
	synced map[string]assignment // by member
}

// assignment is what a member received in its last SyncGroup response.
type assignment struct {
	generation int32
	partitions []group.Partition
}

func (g *consumerGroup) join(seed kgo.Opt, s group.Subscriber) *kgo.Client {
	assigned := func(_ context.Context, c *kgo.Client, topics map[string][]int32) {
		var a assignment
		_, a.generation = c.GroupMetadata()
		for topic, ids := range topics {
			for _, id := range ids {
				a.partitions = append(a.partitions, group.Partition{Topic: topic, ID: int(id)})
			}
		}
		slices.SortFunc(a.partitions, group.Partition.Compare)
		g.mu.Lock()
		defer g.mu.Unlock()
		g.synced[s.Member] = a
	}
	g.members[s.Member] = lab.Must(kgo.NewClient(seed,
		kgo.ConsumerGroup("board"), kgo.ConsumeTopics(s.Topics...), kgo.Balancers(balancer{kgo.RangeBalancer(), g, s.Member}),
		kgo.OnPartitionsAssigned(assigned), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(50*time.Millisecond), kgo.MetadataMinAge(50*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond)))
	return g.members[s.Member]
}

// awaitAssignment waits until every member has synced in the same generation, and returns their partitions.
func (g *consumerGroup) awaitAssignment(ctx context.Context) map[string][]group.Partition {
	for ; ; time.Sleep(5 * time.Millisecond) {
		lab.Check(ctx.Err())
		g.mu.Lock()
		owners, generations := map[string][]group.Partition{}, map[int32]bool{}
		for member, a := range g.synced {
			owners[member], generations[a.generation] = a.partitions, true
		}
		g.mu.Unlock()
		if len(owners) == len(subscribers) && len(generations) == 1 {
			return owners
		}
	}
}
