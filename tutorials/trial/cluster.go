package trial

import (
	"fmt"
	"math"
	"slices"
	"time"

	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/engine/service"
)

var (
	flights  = stage.Partition{Topic: "flights", ID: 0}
	replicas = []stage.BrokerID{1, 2, 3}
)

// Limits on how long a step waits, in virtual time.
const (
	fetchLimit      = 600 * time.Millisecond // a follower repeats an unanswered fetch after 150 ms
	controllerLimit = 3 * time.Second
)

// A cluster is a stage with one partition, a producer and a consumer, on a network that loses every fetch response
// which the schedule has not allowed.
type cluster struct {
	*stage.Stage
	allowed   map[stage.BrokerID]int // how many more responses may reach each follower
	passed    map[*stage.Message]bool
	writes    []pendingWrite
	committed []string // by offset: what the consumer has read
	calls     callLog
}

type pendingWrite struct {
	*stage.Write
	value    string
	reported bool // a caption has mentioned its acknowledgement
}

func (w pendingWrite) acknowledged() bool { return w.Done && w.Err == nil }

// run runs a schedule on a new cluster, up to the first step that loses a record or leaves the partition offline
// without need. It adds each step to film, unless that is nil.
func (t Trial) run(steps schedule, film *film) (r Result) {
	c := &cluster{allowed: map[stage.BrokerID]int{}, passed: map[*stage.Message]bool{}}
	// Two spare brokers keep the controller's majority. As with the small replica, followers leave the ISR only when they are
	// killed, and it may shrink to the leader.
	options := stage.Options{Brokers: 5, MinInSync: 1, LagTimeout: time.Hour}
	if t.install != nil {
		t.install(c, &options)
	}
	c.Stage = stage.Open(options)
	c.CreateTopic(flights.Topic, 1, len(replicas))

	for _, s := range append(slices.Clone(steps), step{action: actRepair}) {
		caption := c.apply(s)
		if caption == "" {
			continue
		}
		if s.action != actRepair {
			r.steps = append(r.steps, s)
		}
		if film != nil {
			film.add(s, caption+c.newAcknowledgements(s.value)+c.calls.endStep(), c, t.epochs)
		}
		if loss := c.findLoss(); loss != "" {
			r.Verdict, r.Detail = Lost, loss
			return r
		}
		if outage := c.findOutage(); outage != "" {
			r.Verdict, r.Detail = Stuck, outage
			return r
		}
		if read := c.consume(); len(read) > len(c.committed) {
			c.committed = read
		}
	}
	r.Verdict, r.Detail = c.checkRecovery()
	return r
}

// apply runs a step and returns its caption, or "" if the step does not apply.
func (c *cluster) apply(s step) string {
	leader, followers := c.Leader(flights), c.followers()
	switch {
	case s.broker == theLeader:
		s.broker = leader
	case s.broker == firstFollower && len(followers) > 0:
		s.broker = followers[0]
	case s.broker == lastFollower && len(followers) > 0:
		s.broker = followers[len(followers)-1]
	}
	follows := leader != 0 && slices.Contains(followers, s.broker)
	switch {
	case s.action == actWrite && leader != 0:
		c.produce(s.value)
		return fmt.Sprintf("Broker %d stores %s", leader, s.value)
	case s.action == actCommit && leader != 0:
		c.produce(s.value)
		c.replicate(fetchLimit, followers)
		return fmt.Sprintf("Every live replica stores %s", s.value)
	case s.action == actResend && leader != 0 && !c.writes[len(c.writes)-1].acknowledged():
		value := c.writes[len(c.writes)-1].value
		c.produce(value)
		return fmt.Sprintf("The producer has had no response, and sends %s again", value)
	case s.action == actFetch && follows:
		return c.fetchOnce(s.broker)
	case s.action == actCatchUp && follows:
		c.replicate(fetchLimit, []stage.BrokerID{s.broker})
		return fmt.Sprintf("Broker %d keeps fetching", s.broker)
	case s.action == actKill && s.broker != 0 && c.Up(s.broker) && len(c.live()) > 1: // a third would cost the controller its majority
		c.KillProcess(s.broker)
		c.awaitController(s.broker)
		return fmt.Sprintf("Broker %d is killed%s", s.broker, c.describeElection(leader))
	case s.action == actRestart && !c.Up(s.broker):
		c.Start(s.broker)
		c.awaitController(s.broker)
		return fmt.Sprintf("Broker %d restarts%s", s.broker, c.describeElection(leader))
	case s.action == actRepair:
		for _, id := range replicas {
			c.apply(restart(id))
		}
		c.replicate(controllerLimit, replicas)
		return "All brokers are up, and fetch"
	}
	return ""
}

func (c *cluster) live() []stage.BrokerID {
	return slices.DeleteFunc(slices.Clone(replicas), func(id stage.BrokerID) bool { return !c.Up(id) })
}

func (c *cluster) followers() []stage.BrokerID {
	leader := c.Leader(flights)
	return slices.DeleteFunc(c.live(), func(id stage.BrokerID) bool { return id == leader })
}

// status returns the state of a broker's replica. For a broker that is down, it is the state in which it was killed.
func (c *cluster) status(id stage.BrokerID) replica.Status {
	for p, status := range c.Service(id).Replicas() {
		if p == flights {
			return status
		}
	}
	return replica.Status{}
}

func (c *cluster) produce(value string) {
	c.writes = append(c.writes, pendingWrite{Write: c.Send(c.Leader(flights), flights, stage.AcksAll, value), value: value})
	c.runFor(5 * time.Millisecond)
}

// consume returns what a consumer reads, or nil if the leader cannot serve it just now.
func (c *cluster) consume() (values []string) {
	leader := c.Leader(flights)
	if leader == 0 {
		return nil
	}
	var response []service.Fetched
	request := service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, MaxBytes: 1 << 20}}}
	c.Service(leader).Fetch(request, func(r []service.Fetched) { response = r })
	c.Until(func() bool { c.filterResponses(); return response != nil })
	if response[0].Err != nil {
		return nil
	}
	for r, err := range response[0].Records(0) {
		if err != nil {
			panic(err)
		}
		values = append(values, string(r.Value))
	}
	return values
}

func (c *cluster) fetchOnce(id stage.BrokerID) (caption string) {
	before := c.status(id).LogEndOffset
	c.allowed[id] = 1
	c.runUntil(fetchLimit, func() bool { return c.allowed[id] == 0 })
	clear(c.allowed)
	c.runFor(5 * time.Millisecond) // until its next request has reached the leader
	if end := c.status(id).LogEndOffset; end < before {
		return fmt.Sprintf("Broker %d fetches once, and truncates to offset %d", id, end)
	}
	return fmt.Sprintf("Broker %d fetches once", id)
}

// replicate lets the given brokers fetch until they are in sync, and know the leader's high watermark.
func (c *cluster) replicate(limit time.Duration, ids []stage.BrokerID) {
	for _, id := range ids {
		c.allowed[id] = math.MaxInt
	}
	c.runUntil(limit, func() bool {
		id := c.Leader(flights)
		if id == 0 {
			return false
		}
		leader := c.status(id)
		return !slices.ContainsFunc(ids, func(id stage.BrokerID) bool {
			progress, follows := leader.Followers[id]
			inSync := progress.Known && progress.LogEndOffset == leader.LogEndOffset && slices.Contains(leader.Assignment.ISR, id)
			return follows && (!inSync || c.status(id).HighWatermark != leader.HighWatermark)
		})
	})
	clear(c.allowed)
}

// awaitController runs the cluster until every live broker has heard that the given one has stopped or started.
func (c *cluster) awaitController(id stage.BrokerID) {
	if c.Up(id) {
		c.runFor(stage.HealthEvery) // until then, it has only the metadata from before it stopped
	}
	c.runUntil(controllerLimit, func() bool {
		return !slices.ContainsFunc(c.live(), func(other stage.BrokerID) bool {
			s := c.Service(other)
			return s.CutOff() || s.Image().Usable(id) != c.Up(id)
		})
	})
	c.runFor(10 * time.Millisecond)
}

func (c *cluster) runUntil(limit time.Duration, done func() bool) {
	for end := c.Now() + limit; c.Now() < end && !done(); {
		c.runFor(20 * time.Millisecond)
	}
}

func (c *cluster) runFor(d time.Duration) {
	end := c.Now() + d
	c.Until(func() bool { c.filterResponses(); return c.Now() >= end })
}

// filterResponses drops the fetch responses in flight that the schedule has not allowed.
func (c *cluster) filterResponses() {
	for _, m := range c.Messages() {
		body, ok := m.Body.(service.ReplicaMessage)
		switch {
		case !ok || m.Dropped || c.passed[m]:
		case body.Message.Kind != replica.Frames && body.Message.Kind != replica.Diverging:
		case c.allowed[m.To] > 0:
			c.allowed[m.To]--
			c.passed[m] = true
		default:
			m.Drop()
		}
	}
}

func (c *cluster) describeElection(before stage.BrokerID) string {
	switch leader := c.Leader(flights); leader {
	case 0:
		return ". Nobody is elected"
	case before:
		return ""
	default:
		return fmt.Sprintf(". Broker %d is elected", leader)
	}
}

// newAcknowledgements returns the end of a caption, which names the last write that the step has acknowledged.
// The caption already names the value written, if the step has one.
func (c *cluster) newAcknowledgements(written string) (text string) {
	for i, w := range c.writes {
		if w.acknowledged() && !w.reported {
			c.writes[i].reported = true
			text = fmt.Sprintf(". %s is acknowledged", w.value)
			if w.value == written {
				text = ", and it is acknowledged"
			}
		}
	}
	return text
}

// findLoss describes the first committed record that the leader lacks, if there is one.
func (c *cluster) findLoss() string {
	leader := c.Leader(flights)
	if leader == 0 {
		return ""
	}
	log := c.Held(leader, flights)
	for offset, value := range c.committed {
		fate := "does not have it"
		if offset < len(log) {
			if log[offset] == value {
				continue
			}
			fate = fmt.Sprintf("has %s there", log[offset])
		}
		return fmt.Sprintf("a consumer has read %s at offset %d,\nbut the new leader, broker %d, %s.", value, offset, leader, fate)
	}
	return ""
}

// findOutage describes a safe leader, if the partition has been left without any.
func (c *cluster) findOutage() string {
	for _, id := range c.live() {
		if a := c.status(id).Assignment; a.Leader == replica.None && slices.Contains(a.ISR, id) {
			return fmt.Sprintf("the partition has no leader, so nobody can read or write,\nalthough broker %d is up and in the ISR.", id)
		}
	}
	return ""
}

// checkRecovery gives the verdict on a cluster that has lost nothing, and whose failures are over.
func (c *cluster) checkRecovery() (Verdict, string) {
	leader := c.Leader(flights)
	if leader == 0 {
		return Stuck, "all brokers are up, but the partition has no leader."
	}
	log, read := c.Held(leader, flights), c.consume()
	for _, id := range c.followers() {
		if own := c.Held(id, flights); !slices.Equal(own, log) {
			return Stuck, fmt.Sprintf("the logs never converge. Broker %d has %v, and its leader has %v.", id, own, log)
		}
	}
	if len(read) < len(log) {
		return Stuck, fmt.Sprintf("every replica has %s, but it is never committed.", log[len(read)])
	}
	return Kept, fmt.Sprintf("no committed record was lost. In the end a consumer reads %v.", read)
}
