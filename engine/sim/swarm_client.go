package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

const clientTimeout = 3 * time.Second

// swarmClient is a client in a swarm test. It repeats a unit of work, such as a transaction. It sends one request at a
// time, and retries each until it succeeds.
type swarmClient struct {
	swarm *swarm
	id    int
	name  string
	rng   *rand.Rand
	round func(*swarmClient) // performs one unit of work, such as a transaction, and then calls scheduleRound

	topic     *metadata.Topic // the topic in use; if it is deleted, the client abandons its current unit of work
	log       *logModel       // the partition of the latest Produce or Fetch request
	lastRound bool
	finished  bool
	request   string // the name of the last request attempted, for diagnostics
	lastError error  // the error of the last request attempted
}

func (c *swarmClient) start(round func(*swarmClient)) {
	c.round = round
	c.scheduleRound()
}

// scheduleRound schedules the client's next unit of work after a random pause. An occasional long pause gives
// compaction and retention time to remove the records that the client wrote.
func (c *swarmClient) scheduleRound() {
	s := c.swarm
	if c.finished = c.lastRound; c.finished {
		return
	}
	pause := between(c.rng, 20*time.Millisecond, 400*time.Millisecond)
	if left := s.faultsEnd.Sub(s.w.now); c.rng.IntN(16) == 0 && left > 0 {
		pause += min(left, between(c.rng, 2*time.Second, 8*time.Second))
	}
	s.w.runAfter(pause, func() {
		if c.topic = s.topic; c.topic == nil {
			c.scheduleRound()
			return
		}
		c.lastRound = s.draining && len(s.adminJobs) == 0
		c.round(c)
	})
}

// timeout returns how long the client waits for a response. Slow links outlast the other faults, and
// a request that needs three rounds of replication over one must then be able to succeed.
func (c *swarmClient) timeout() time.Duration {
	timeout := clientTimeout
	if c.swarm.draining {
		for _, b := range c.swarm.w.brokers {
			timeout = max(timeout, 8*b.delay)
		}
	}
	return timeout
}

// request is a call to a broker whose reply is a T.
type request[T any] struct {
	name string
	to   func() *broker // returns the broker to send the request to, or nil if none is known
	send func(b *service.Service, reply func(T, error))
	// If unreliable is set, the network may delay and duplicate the request, to test that the broker detects stale
	// copies.
	unreliable bool
}

// call retries a request until it succeeds. A non-retriable error fails the simulation, since a well-behaved client
// should never get one.
func call[T any](c *swarmClient, q request[T], then func(T)) {
	s, w, used := c.swarm, c.swarm.w, c.topic
	var none T
	answered := false
	finish := func(result T, err error) {
		if answered {
			return
		}
		answered, c.request, c.lastError = true, q.name, err
		switch {
		case used != nil && !sameTopic(used, s.topic):
			c.scheduleRound()
		case err == nil:
			then(result)
		case isRetriable(err):
			w.runAfter(between(c.rng, 50*time.Millisecond, 400*time.Millisecond), func() { call(c, q, then) })
		case c.log != nil && c.log.lossAllowed:
			// The client's offset or sequence number may lie in the lost part of the log.
			w.tracef("%s gives up after an unclean election: %v", c.name, err)
			c.finished = true
		default:
			w.checks.violation("fatal error in %s: %s: %v", q.name, c.name, err)
		}
	}
	to := q.to()
	if to == nil {
		finish(none, errNoBroker)
		return
	}
	deliver := func(reply func(T, error)) {
		w.roundTrip(c.id, to, func() { reply(none, errTimeout) }, func(b *service.Service, back func(func())) {
			if used != nil && !hasTopic(b, used) || !q.unreliable && answered {
				reply(none, errTimeout)
				return
			}
			q.send(b, func(result T, err error) { back(func() { reply(result, err) }) })
		})
	}
	w.runAfter(c.timeout(), func() { finish(none, errTimeout) })
	sendLateCopy := func(feature string) bool {
		if !q.unreliable || s.draining || !w.cfg.has(feature) || c.rng.IntN(8) > 0 {
			return false
		}
		s.exercised[feature] = true
		w.runAfter(between(c.rng, 0, 3*time.Second>>c.rng.IntN(6)), func() { deliver(func(T, error) {}) })
		return true
	}
	sendLateCopy(duplicatedRequests)
	if sendLateCopy(delayedRequests) {
		// Make the client time out at once, so that its retry can reach the broker before the delayed original request.
		finish(none, errTimeout)
		return
	}
	deliver(finish)
}

// callVoid retries a request until it succeeds. It is for requests whose response is only an error.
func callVoid(c *swarmClient, name string, to func() *broker, unreliable bool, send func(*service.Service, func(error)), then func()) {
	call(c, request[bool]{name, to, func(b *service.Service, reply func(bool, error)) {
		send(b, func(err error) { reply(true, err) })
	}, unreliable}, func(bool) { then() })
}

var errNoBroker = fmt.Errorf("%w: the simulated client found no broker to send its request to", errTimeout)

func isRetriable(err error) bool {
	// Error.Retriable excludes these codes, but a Kafka client would retry them: it receives them as timeouts, stale
	// metadata or storage errors.
	also := []failure.Code{failure.Replication, failure.UnknownTopic, failure.UnknownPartition, failure.Damaged}
	e, ok := errors.AsType[*failure.Error](err)
	return errors.Is(err, errTimeout) || ok && (e.Retriable() || slices.Contains(also, e.Code))
}

func sameTopic(a, b *metadata.Topic) bool { return a != nil && b != nil && a.ID == b.ID }

// hasTopic reports whether the broker has a topic with t's ID. Clients check it so that a request meant for a deleted
// topic does not reach a new topic of the same name.
func hasTopic(b *service.Service, t *metadata.Topic) bool {
	return sameTopic(t, b.Image().Topic(t.Name))
}

// lookUp returns the broker that a request should go to, or nil if none is known. Like a client's metadata request, it
// asks running brokers in random order, by calling find on each.
func (c *swarmClient) lookUp(find func(*service.Service) service.BrokerID) *broker {
	all := c.swarm.w.brokers
	for _, i := range c.rng.Perm(len(all)) {
		if b := all[i]; b.up && !b.paused {
			if id := find(b.service); id != replica.None {
				return all[id-1]
			}
		}
	}
	return nil
}

func (c *swarmClient) activeController() *broker { return c.lookUp((*service.Service).ControllerID) }

func (c *swarmClient) leaderOf(p topic.Partition) func() *broker {
	return func() *broker {
		return c.lookUp(func(b *service.Service) service.BrokerID {
			a, _ := b.Image().Assignment(p)
			return a.Leader
		})
	}
}

// coordinator returns the broker that coordinates all groups and transactions. There is only one, because the internal
// topic that stores them has one partition.
func (c *swarmClient) coordinator() *broker {
	return c.leaderOf(topic.Partition{Topic: coordinator.GroupsTopic})()
}

// forEach calls an asynchronous function for the items, one at a time.
func forEach[T any](items []T, fn func(item T, next func()), then func()) {
	if len(items) == 0 {
		then()
		return
	}
	fn(items[0], func() { forEach(items[1:], fn, then) })
}

// pickLogs returns up to n random partitions for the client to use next. In the client's final round it returns all
// partitions, so that each is tested after the faults have ended.
func (c *swarmClient) pickLogs(n int) (logs []*logModel) {
	for _, id := range c.rng.Perm(len(c.topic.Partitions)) {
		if len(logs) < n || c.lastRound {
			logs = append(logs, c.swarm.log(c.topic.ID, id))
		}
	}
	return logs
}
