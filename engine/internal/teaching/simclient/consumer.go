package simclient

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/service"
)

const idleBackoff = 30 * time.Millisecond // the pause after a poll that returned nothing

// State is what a consumer is doing.
type State string

// The states of a consumer.
const (
	Off        State = "off" // never started
	Crashed    State = "crashed"
	Joining    State = "joining"
	Polling    State = "polling"
	Working    State = "working"
	Committing State = "committing"
	Evicted    State = "evicted" // it has left the group, and is still finishing its batch
)

// Status is a consumer's own view of its state.
type Status struct {
	State      State
	Generation int32
	Partitions []service.Partition
	Batch      []Record // polled and not yet processed
}

// Running reports whether the consumer's process is alive.
func (s Status) Running() bool { return s.State != Off && s.State != Crashed }

// consumer is one process of a Group. Like an application on Kafka's Java consumer, it polls, processes and commits in
// a loop, takes part in a rebalance only when it polls, and sends heartbeats in the background.
type consumer struct {
	Status
	group     *Group
	n         int
	name      string
	network   Network
	member    Member
	positions map[service.Partition]int64
	polls     int // the number of polls that have returned records
}

func startConsumer(g *Group, n int, name string) *consumer {
	c := &consumer{group: g, n: n, name: name}
	c.network = processNetwork{g.cluster, c}
	c.member = Member{Network: c.network, Group: g.name, OnSend: c.reportRequest}
	c.join()
	c.heartbeat()
	return c
}

func (c *consumer) report(e Event) {
	e.Consumer = c.n
	c.group.observe(e)
}

var requestEvents = map[group.Kind]EventKind{group.Join: JoinSent, group.Commit: CommitSent, group.Leave: LeaveSent}

func (c *consumer) reportRequest(r group.Request) {
	if kind, ok := requestEvents[r.Kind]; ok {
		c.report(Event{Kind: kind, Broker: c.member.Coordinator, Offsets: r.Offsets})
	}
}

func (c *consumer) heartbeat() {
	if c.member.ID != "" && c.State != Joining && c.State != Evicted {
		c.member.Heartbeat()
	}
	c.network.After(c.group.opt.HeartbeatInterval, c.heartbeat)
}

func (c *consumer) join() {
	c.Status = Status{State: Joining}
	c.member.Join(group.Request{
		NewMember: fmt.Sprint(c.name, ".", c.member.Expirations), Topics: []string{c.group.topic},
		SessionTimeout: c.group.opt.SessionTimeout, RebalanceTimeout: c.group.opt.MaxPollInterval,
	}, func(err error) {
		if err != nil {
			c.network.After(retryBackoff, c.join)
			return
		}
		c.member.Resume(c.resume)
	})
}

func (c *consumer) resume(assigned []service.Partition, committed map[service.Partition]int64, err error) {
	if err != nil {
		c.network.After(retryBackoff, c.join)
		return
	}
	c.Generation, c.Partitions, c.positions = c.member.Generation, assigned, map[service.Partition]int64{}
	for _, p := range assigned {
		c.positions[p] = committed[p]
	}
	c.report(Event{Kind: Assigned, Broker: c.member.Coordinator, Partitions: assigned, Offsets: committed})
	c.poll()
}

func (c *consumer) poll() {
	if !c.member.Joined {
		c.join()
		return
	}
	c.State, c.Batch = Polling, nil
	first := c.polls % max(1, len(c.Partitions)) // take turns, so that a busy partition does not starve the others
	c.fetch(slices.Concat(c.Partitions[first:], c.Partitions[:first]))
}

// fetch fills the batch from the given partitions, one after the other, and then handles it.
func (c *consumer) fetch(partitions []service.Partition) {
	room := c.group.opt.MaxPollRecords - len(c.Batch)
	if len(partitions) == 0 || room == 0 {
		c.handleBatch()
		return
	}
	p, next := partitions[0], func() { c.fetch(partitions[1:]) }
	leader, from := c.group.cluster.Leader(p), c.positions[p]
	if leader == 0 {
		next()
		return
	}
	c.network.RoundTrip(leader, next, func(s *service.Service, back func(func())) {
		s.Fetch(service.Fetch{Partitions: []service.FetchPartition{{Partition: p, Offset: from, MaxBytes: 1 << 20}}}, func(all []service.Fetched) {
			records := decode(all[0], from, room)
			back(func() {
				if len(records) > 0 {
					c.Batch, c.positions[p] = slices.Concat(c.Batch, records), records[len(records)-1].Offset+1
					c.report(Event{Kind: Fetched, Broker: leader, Records: records})
				}
				next()
			})
		})
	})
}

// decode returns up to limit records of a fetch response. After an error, the next poll fetches the rest again.
func decode(f service.Fetched, from int64, limit int) (records []Record) {
	if f.Err != nil {
		return nil
	}
	for r, err := range f.Records(from) {
		if err != nil || len(records) == limit {
			break
		}
		records = append(records, Record{f.Partition, r.Offset, string(r.Value)})
	}
	return records
}

func (c *consumer) handleBatch() {
	if len(c.Batch) == 0 || !c.member.Joined {
		c.network.After(idleBackoff, c.poll)
		return
	}
	c.polls++
	offsets := map[service.Partition]int64{}
	for _, r := range c.Batch {
		offsets[r.Partition] = r.Offset + 1
	}
	if c.group.opt.CommitFirst {
		c.commit(offsets, func() { c.work(c.poll) })
	} else {
		c.work(func() { c.commit(offsets, c.poll) })
	}
}

// work processes the batch. If that takes longer than the poll interval, the consumer leaves the group and carries on.
func (c *consumer) work(then func()) {
	c.State = Working
	batch, finished := c.Batch, false
	c.network.After(c.group.opt.MaxPollInterval, func() {
		if !finished {
			c.State, c.Partitions = Evicted, nil
			c.report(Event{Kind: Overran, Records: batch})
			c.member.Leave()
		}
	})
	var processNext func()
	processNext = func() {
		c.group.processed[c.n] = append(c.group.processed[c.n], c.Batch[0].Value)
		c.report(Event{Kind: Processed, Records: c.Batch[:1]})
		c.Batch = c.Batch[1:]
		if len(c.Batch) > 0 {
			c.network.After(c.group.opt.ProcessingTime, processNext)
			return
		}
		finished = true
		then()
	}
	c.network.After(c.group.opt.ProcessingTime, processNext)
}

// commit retries until the offsets are stored, and then calls then. If the consumer has lost its partitions, it joins
// again instead.
func (c *consumer) commit(offsets map[service.Partition]int64, then func()) {
	if c.State != Evicted {
		c.State = Committing
	}
	c.member.Commit(offsets, func(err error) {
		switch code, _ := fault.Of(err); {
		case err == nil:
			c.report(Event{Kind: Committed, Broker: c.member.Coordinator, Offsets: offsets})
			then()
		case code == failure.Rejoin || code == failure.UnknownMember:
			c.report(Event{Kind: CommitFailed, Broker: c.member.Coordinator, Err: err})
			c.join()
		default:
			c.network.After(retryBackoff, func() { c.commit(offsets, then) })
		}
	})
}

// processNetwork is the network of one consumer process. After a crash no timer fires and no response arrives, but
// requests that have left still reach their brokers.
type processNetwork struct {
	Network
	consumer *consumer
}

func (n processNetwork) ifAlive(fn func()) func() {
	return func() {
		if n.consumer.State != Crashed {
			fn()
		}
	}
}

func (n processNetwork) After(d time.Duration, fn func()) { n.Network.After(d, n.ifAlive(fn)) }

func (n processNetwork) RoundTrip(to service.BrokerID, onLost func(), serve func(*service.Service, func(func()))) {
	n.Network.RoundTrip(to, n.ifAlive(onLost), func(s *service.Service, back func(func())) {
		serve(s, func(arrive func()) { back(n.ifAlive(arrive)) })
	})
}
