// Package model is the small replica of lesson 09, with rule 1 built in, and a controller for it. Lessons 10 and 11 supply
// the remaining rules.
package model

import "slices"

// A Record is stamped with the leader epoch in which it was written.
type Record struct {
	Value string
	Epoch int
}

// A FetchRequest asks for the records from Offset on.
type FetchRequest struct{ From, Offset, Epoch int }

// A FetchResponse carries records and the leader's high watermark.
type FetchResponse struct {
	Records   []Record
	HW, Epoch int
}

// Rules are the parts of a replica that the lessons vary.
type Rules struct {
	// Accept reports whether a replica in the epoch own heeds a message. If it is nil, the epochs must be equal.
	Accept func(own, message int) bool
	// Recover, if set, runs whenever a replica starts following a leader.
	Recover func(follower, leader *Replica)
}

// A Replica keeps its log in a slice, which stands for a file that is fsynced on every append.
type Replica struct {
	ID    int
	Log   []Record
	HW    int
	Down  bool
	ISR   []int // nil unless this replica is the leader
	Epoch int   // the latest leader epoch that this replica has heard of

	ends  map[int]int // on the leader: the log end offset that each follower last reported
	rules Rules
}

// Lead makes the replica the leader.
func (r *Replica) Lead(epoch int, isr []int) {
	r.Epoch, r.ISR, r.Down, r.ends = epoch, slices.Clone(isr), false, map[int]int{}
	r.advanceHW()
}

// Append adds a record to the leader's log.
func (r *Replica) Append(value string) {
	r.Log = append(r.Log, Record{value, r.Epoch})
	r.advanceHW()
}

// HandleFetch is the leader's side of a fetch.
func (r *Replica) HandleFetch(req FetchRequest) FetchResponse {
	if !r.accepts(req.Epoch) {
		return FetchResponse{Epoch: r.Epoch}
	}
	if r.ISR == nil {
		panic("model: HandleFetch was called on a follower; fetch from the replica that was elected last")
	}
	r.ends[req.From] = req.Offset // whoever asks for offset n has everything below n
	r.advanceHW()
	return FetchResponse{slices.Clone(r.Log[min(req.Offset, len(r.Log)):]), r.HW, r.Epoch}
}

func (r *Replica) accepts(epoch int) bool {
	if r.rules.Accept == nil {
		return epoch == r.Epoch
	}
	return r.rules.Accept(r.Epoch, epoch)
}

func (r *Replica) advanceHW() {
	if r.ISR == nil {
		return
	}
	end := len(r.Log)
	for _, id := range r.ISR {
		if id != r.ID {
			end = min(end, r.ends[id]) // rule 1
		}
	}
	r.HW = max(r.HW, end)
}

// Read returns what a consumer sees.
func (r *Replica) Read() (values []string) {
	for _, record := range r.Log[:r.HW] {
		values = append(values, record.Value)
	}
	return values
}

// Follow makes the replica a follower, after an election or a restart.
func (r *Replica) Follow(leader *Replica) {
	r.Epoch, r.ISR, r.Down = leader.Epoch, nil, false
	if r.rules.Recover != nil {
		r.rules.Recover(r, leader)
	}
}

// Truncate removes the records from an offset on.
func (r *Replica) Truncate(offset int) {
	offset = min(offset, len(r.Log))
	r.Log, r.HW = r.Log[:offset], min(r.HW, offset)
}

// Request returns the follower's next fetch request.
func (r *Replica) Request() FetchRequest { return FetchRequest{r.ID, len(r.Log), r.Epoch} }

// Apply is the follower's side of a fetch.
func (r *Replica) Apply(resp FetchResponse) {
	if !r.accepts(resp.Epoch) {
		return
	}
	r.Log = append(r.Log, resp.Records...)
	r.HW = min(resp.HW, len(r.Log))
}

// FetchFrom sends one request and applies its response.
func (r *Replica) FetchFrom(leader *Replica) { r.Apply(leader.HandleFetch(r.Request())) }

// Replicate has each follower fetch three times: to get the new records, to report that, and to learn the HW.
func Replicate(leader *Replica, followers ...*Replica) {
	for range 3 {
		for _, follower := range followers {
			if follower != leader {
				follower.FetchFrom(leader)
			}
		}
	}
}

// A Controller holds no records. It knows who the replicas are, which of them are in sync, and the epoch.
type Controller struct {
	Replicas []*Replica
	ISR      []int
	Epoch    int
}

// Elect starts a new epoch with the given leader, and removes dead brokers from the ISR.
func (c *Controller) Elect(leader *Replica) {
	if leader == nil {
		panic("model: there is no replica to elect")
	}
	c.Epoch++
	var isr []int
	for _, r := range c.Replicas {
		if r == leader || (!r.Down && slices.Contains(c.ISR, r.ID)) {
			isr = append(isr, r.ID)
		}
	}
	c.ISR = isr
	leader.Lead(c.Epoch, isr)
	for _, r := range c.Replicas {
		if r != leader && !r.Down {
			r.Follow(leader)
		}
	}
}

// Rejoin has a follower catch up, and adds it to the ISR.
func (c *Controller) Rejoin(follower, leader *Replica) {
	Replicate(leader, follower)
	c.ISR = slices.Compact(slices.Sorted(slices.Values(append(c.ISR, follower.ID))))
	leader.ISR = slices.Clone(c.ISR)
}

// NewCluster returns three replicas that have committed DTW-ATL. Broker 1 leads in epoch 0.
func NewCluster(rules Rules) (c *Controller, b1, b2, b3 *Replica) {
	b1, b2, b3 = &Replica{ID: 1, rules: rules}, &Replica{ID: 2, rules: rules}, &Replica{ID: 3, rules: rules}
	c = &Controller{Replicas: []*Replica{b1, b2, b3}, ISR: []int{1, 2, 3}}
	b1.Lead(c.Epoch, c.ISR)
	b1.Append("DTW-ATL")
	Replicate(b1, b2, b3)
	return c, b1, b2, b3
}
