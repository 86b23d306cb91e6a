package oncall

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// The service of lesson 29, and the carrier's API that it calls.
type (
	dispatchService = func(ctx context.Context, opts []kgo.Opt, log *slog.Logger, book bookFunc) error
	bookFunc        = func(ctx context.Context, orderID, postcode string) (status int, err error)
)

// GrowingLag replays the incident of lesson 29. Three instances of dispatch read the topic "orders" as the group
// "dispatch". The topic "monitoring" has a sample of each partition's offsets for each minute.
func GrowingLag(dispatch dispatchService) *Incident {
	const partitions, perMinute = 3, 5
	return replay(kafkatest.Options{Topics: map[string]int{"orders": partitions, deadLetters: 1, "monitoring": 1}}, func(in *Incident) {
		c := &carrier{in: in, quota: map[int]int{}, waiting: map[int]bool{}, rejections: map[int]int{}}
		for n := range partitions {
			in.startDispatch(fmt.Sprint("dispatch-", n+1), dispatch, c)
		}
		in.await(func() bool {
			g, _ := in.Log.DescribeGroup(context.Background(), "dispatch") // fails until a member has joined
			busy := 0
			for _, assigned := range g.Members {
				busy += min(len(assigned), 1)
			}
			return busy == partitions
		})
		var records []stream.Delivered
		for minute := range 4 {
			c.place(parcelsOfMinute(minute, len(records))...)
			records = in.Cluster.Records("orders")
			c.startMinute(partitions, perMinute)
			in.await(func() bool {
				// Ask the carrier first: a service that has reached its limit commits nothing more.
				stuck := c.stuckPartitions()
				return !slices.ContainsFunc(in.uncommitted("dispatch", "orders", records), func(r stream.Delivered) bool { return !stuck[r.Partition] })
			})
			g, err := in.Log.DescribeGroup(context.Background(), "dispatch")
			in.check(err)
			for _, o := range slices.Concat(g.Offsets, g.Uncommitted) {
				in.Cluster.Produce("monitoring", fmt.Sprintf(`{"time":"09:%02d","source":"%v","committed":%d,"end":%d,"lag":%d,"members":%d}`,
					minute, o.Partition, o.Offset, o.HighWatermark, o.Lag, len(g.Members)))
			}
		}
		for _, p := range in.started() {
			p.os.Terminate()
		}
		for _, p := range in.started() {
			p.stop()
		}
	})
}

// parcelsOfMinute returns the orders of one minute of the replay. before is the number of earlier orders.
func parcelsOfMinute(minute, before int) (parcels []*parcel) {
	for partition, orders := range []int{3, 3, 9} {
		customers := keysOfPartition("c-", partition, 3, 12)
		for i := range orders {
			customer := customers[(3*minute+i)%len(customers)]
			if partition == 2 && i%4 != 1 {
				customer = customers[len(customers)-1]
			}
			n := before + len(parcels)
			parcels = append(parcels, &parcel{ID: fmt.Sprint("o-", 2001+n), Customer: customer, Postcode: fmt.Sprint(10115 + 731*n), partition: partition})
		}
	}
	switch minute {
	case 0:
		parcels[1].failFirst = http.StatusServiceUnavailable
	case 1:
		parcels[4].Postcode, parcels[4].invalid = "n/a", true
	}
	return parcels
}

// keysOfPartition returns n numbered keys that the default partitioner sends to one partition.
func keysOfPartition(prefix string, partition, partitions, n int) (keys []string) {
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic("")
	for i := 10; len(keys) < n; i++ {
		if key := fmt.Sprint(prefix, i); partitioner.Partition(&kgo.Record{Key: []byte(key)}, partitions) == partition {
			keys = append(keys, key)
		}
	}
	return keys
}

// GradeGrowingLag checks that every valid order is booked, in order for each customer, and that the others are kept in
// the topic "orders-dead". The carrier has an outage, during which dispatch is killed, and one write is refused. Then it
// sweeps dispatch.
func GradeGrowingLag(dispatch dispatchService) error {
	err := grade(kafkatest.Options{Topics: map[string]int{"orders": 1, deadLetters: 1}}, func(in *Incident) {
		c := &carrier{in: in}
		c.place(
			&parcel{ID: "o-2101", Customer: "c-17", Postcode: "10115"},
			&parcel{ID: "o-2102", Customer: "c-23", Postcode: "99999", invalid: true},
			&parcel{ID: "o-2103", Customer: "c-23", Postcode: "20095", outage: true},
			&parcel{ID: "o-2104", Customer: "c-23", Postcode: "20095", failFirst: http.StatusTooManyRequests, thenRefuse: true},
			&parcel{ID: "o-2105", Customer: "c-42", Postcode: 50667, malformed: true},
			&parcel{ID: "o-2106", Customer: "c-42", Postcode: "50667", failFirst: noResponse},
			// Each of these follows a temporary failure of the same customer.
			&parcel{ID: "o-2107", Customer: "c-23", Postcode: "20095"},
			&parcel{ID: "o-2108", Customer: "c-42", Postcode: "50667"},
			// A numeric type for the postcode decodes o-2105, but neither o-2109 nor the valid o-2110.
			&parcel{ID: "o-2109", Customer: "c-58", Postcode: "80331", malformed: true, cutOff: true},
			&parcel{ID: "o-2110", Customer: "c-58", Postcode: "01067"},
			&parcel{ID: "o-2111", Customer: "c-17", Postcode: "n/a", invalid: true},
			&parcel{ID: "o-2112", Customer: "c-17", Postcode: "10115"},
		)
		records := in.Cluster.Records("orders")
		last := in.startDispatch("dispatch-1", dispatch, c)
		for moving := true; moving; {
			before, finished := c.progress(), false
			moving = in.await(func() bool {
				c.tick()
				finished = last.gone() || c.isLooping() || len(in.uncommitted("dispatch", "orders", records)) == 0
				return finished || c.progress() != before
			}) && !finished
			if last.wasKilled.Load() {
				in.await(last.gone)
				in.expireSessions("dispatch")
				last, moving = in.startDispatch("dispatch-2", dispatch, c), true
			} else if finished && !last.gone() && !c.isLooping() && len(records) < 2*loopingCalls {
				known := len(records) // the service may have written orders back to the topic
				records = in.Cluster.Records("orders")
				moving = len(records) > known
			}
		}
		if !c.isLooping() && !in.timedOut {
			last.stop()
		}
		c.judge(len(records)-len(in.uncommitted("dispatch", "orders", records)), last)
		in.requireCommitted("dispatch", "orders", records)
	})
	if err != nil {
		return err
	}
	return sweepDispatch(dispatch)
}

func sweepDispatch(dispatch dispatchService) error {
	return sweep(map[string]int{"orders": 1, deadLetters: 1}, func(tr *trial) {
		c := &carrier{in: tr.Incident, outageStarted: true} // the sweep has its own outage
		c.place(&parcel{ID: "o-2101", Customer: "c-17", Postcode: "10115"}, &parcel{ID: "o-2102", Customer: "c-23", Postcode: "99999", invalid: true})
		tr.runConsumer("dispatch", "orders", func(p *process, call callFunc) error {
			return dispatch(p.ctx, p.opts, p.log, func(ctx context.Context, id, postcode string) (status int, err error) {
				if callErr := call(ctx, "book", id, func() { status, err = c.book(ctx, p, id, postcode) }); callErr != nil {
					return 0, callErr
				}
				return status, err
			})
		})
		c.judge(len(c.parcels), tr.last)
	})
}

const deadLetters = "orders-dead"

// startDispatch runs dispatch, and restarts it whenever it returns an error.
func (in *Incident) startDispatch(name string, dispatch dispatchService, c *carrier) *process {
	return in.start(name, func(p *process) error {
		book := func(ctx context.Context, id, postcode string) (int, error) { return c.book(ctx, p, id, postcode) }
		for {
			err := dispatch(p.ctx, p.opts, in.logs.logger("dispatch"), book)
			if err == nil || p.ctx.Err() != nil {
				return err
			}
			in.platform().Warn("restarting "+name, "err", err)
			p.noteAll("%s exits with the error %q, and is restarted.", name, err)
			time.Sleep(tick)
		}
	})
}

// A parcel is an order, with the carrier's behavior toward it.
type parcel struct {
	ID       string `json:"id"`
	Customer string `json:"customer"`
	Postcode any    `json:"postcode"`

	partition  int
	invalid    bool // the carrier always rejects it
	malformed  bool // the lesson's Order cannot hold its value
	cutOff     bool // its value ends before the postcode, so no type can hold it
	outage     bool // the carrier is down for a long time when it arrives
	failFirst  int  // the status of its first calls, or noResponse
	thenRefuse bool // once it is booked, the broker refuses the next dead letter
	calls      int
	altered    bool // it was sent to the carrier with another postcode
}

const noResponse = -1

func (o *parcel) encode() []byte {
	value, _ := json.Marshal(o) // cannot fail for these fields
	if o.cutOff {
		value, _, _ = bytes.Cut(value, []byte("code"))
	}
	return value
}

// describe returns the first step of the order's story.
func (o *parcel) describe() string {
	switch {
	case o.cutOff:
		return fmt.Sprintf("Its value is cut off, so it is not valid JSON, "+
			"and every attempt to decode it fails: %s", o.encode())
	case o.malformed:
		return fmt.Sprintf("Its value is %s. The postcode is a number, "+
			"so every attempt to decode it into a string fails.", o.encode())
	}
	return fmt.Sprintf("Its value is %s.", o.encode())
}

// The outage lasts for twice as many calls as the service spent on an invalid order, so no limit on attempts can tell the
// two apart. It also lasts for outageCalls, for outageTicks, or until a pause of longPause, whichever comes first. After
// such a pause, one that is twice as long is still within the script's patience.
const (
	outageCalls  = 30
	outageTicks  = 500
	longPause    = 250 // ticks
	loopingCalls = 100 // calls for an invalid order after which the service is taken to retry forever
)

// cautiousCalls is how many calls for an invalid order count as progress.
const cautiousCalls = 5

// carrier is the carrier's booking API.
type carrier struct {
	in *Incident

	mu      sync.Mutex
	parcels []*parcel
	booked  []*parcel

	// For each partition, in the current minute of the replay. Without a quota, bookings are not limited.
	quota      map[int]int
	waiting    map[int]bool
	rejections map[int]int

	invalidCalls  int // calls for invalid orders before the outage
	outageStarted bool
	outageAge     int  // ticks since the first 503
	refusedAt     int  // outageAge at the latest 503
	refusing      bool // there has been a 503
}

func (c *carrier) place(parcels ...*parcel) {
	c.mu.Lock()
	c.parcels = append(c.parcels, parcels...)
	c.mu.Unlock()
	var records []record.Record
	for _, o := range parcels {
		c.in.note(o.ID, "%s", o.describe())
		records = append(records, record.Record{Key: []byte(o.Customer), Value: o.encode()})
	}
	c.in.Cluster.ProduceRecords("orders", records...)
}

func (c *carrier) startMinute(partitions, quota int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for partition := range partitions {
		c.quota[partition], c.waiting[partition], c.rejections[partition] = quota, false, 0
	}
}

// stuckPartitions returns the partitions in which nothing more will be booked in this minute.
func (c *carrier) stuckPartitions() map[int]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	stuck := map[int]bool{}
	for partition := range c.quota {
		stuck[partition] = c.waiting[partition] || c.rejections[partition] >= 5
	}
	return stuck
}

func (c *carrier) tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusing {
		c.outageAge++
	}
}

// progress returns a number that changes when the service gets further, or makes another attempt.
// It stops changing for a service that retries forever.
func (c *carrier) progress() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := len(c.booked) - c.in.Cluster.PendingFaults() // a refused dead letter is an attempt too
	for _, o := range c.parcels {
		if o.invalid {
			n += min(o.calls, cautiousCalls)
		} else {
			n += min(o.calls, 2*loopingCalls)
		}
	}
	return n
}

func (c *carrier) isLooping() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.invalidCalls >= loopingCalls
}

func (c *carrier) book(ctx context.Context, p *process, id, postcode string) (int, error) {
	for ; ctx.Err() == nil; time.Sleep(tick) {
		switch status := c.answer(p, id, postcode); status {
		case 0:
		case noResponse:
			p.note(id, "%s calls book, and the connection breaks.", p.name)
			return 0, errors.New("connection reset by peer")
		default:
			p.note(id, "%s calls book, and gets %d %s.", p.name, status, http.StatusText(status))
			return status, nil
		}
	}
	p.exitIfKilled()
	return 0, ctx.Err()
}

// answer returns the status of a call, or 0 if the call must wait for the next minute.
func (c *carrier) answer(p *process, id, postcode string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.exitIfKilled()
	i := slices.IndexFunc(c.parcels, func(o *parcel) bool { return o.ID == id })
	if i < 0 {
		return http.StatusUnprocessableEntity
	}
	o := c.parcels[i]
	if c.quota != nil && c.quota[o.partition] == 0 {
		c.waiting[o.partition] = true
		return 0
	}
	o.calls++
	if postcode != fmt.Sprint(o.Postcode) {
		p.note(id, "%s gives the carrier the postcode %q, which is not the order's.", p.name, postcode)
		o.altered = true
	}
	switch {
	case o.invalid || postcode != fmt.Sprint(o.Postcode):
		if c.rejections != nil {
			c.rejections[o.partition]++
		}
		if !c.outageStarted {
			c.invalidCalls++
		}
		return http.StatusUnprocessableEntity
	case slices.Contains(c.booked, o):
		return http.StatusCreated
	case o.failFirst != 0 && o.calls <= max(1, c.invalidCalls):
		return o.failFirst
	case o.outage && !c.outageStarted:
		c.outageStarted = true
		p.note(id, "%s calls book, but the carrier has just gone down.", p.name)
		p.os.Kill("its machine is replaced")
		p.exitIfKilled()
	case o.outage && (o.calls <= 2*c.invalidCalls || (o.calls <= outageCalls && c.outageAge < outageTicks && c.outageAge-c.refusedAt < longPause)):
		c.refusing, c.refusedAt = true, c.outageAge
		return http.StatusServiceUnavailable
	case o.thenRefuse:
		c.in.Cluster.FailRequests(kafkatest.Requests{Type: "Produce", Topic: deadLetters}, "TOPIC_AUTHORIZATION_FAILED")
	}
	c.booked = append(c.booked, o)
	if c.quota != nil {
		c.quota[o.partition]--
	}
	return http.StatusCreated
}

// judge ends the script at the first order that was not handled as it should be. The group has committed past the first
// few orders.
func (c *carrier) judge(committed int, last *process) {
	in := c.in
	dead := in.Cluster.Records(deadLetters)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, o := range c.parcels {
		at, bad := slices.Index(c.booked, o), o.invalid || o.malformed
		mentioned := slices.ContainsFunc(dead, func(r stream.Delivered) bool { return bytes.Contains(r.Value, []byte(o.ID)) })
		kept := slices.ContainsFunc(dead, func(r stream.Delivered) bool { return holdsValue(r.Value, o.encode()) })
		switch {
		case !bad && (kept || mentioned) && o.calls == 0:
			in.failf(o.ID, "order %s is valid, but it is in %q, and was never sent to the carrier%s",
				o.ID, deadLetters, o.decodingAdvice())
		case !bad && (kept || mentioned) && o.altered:
			in.failf(o.ID, "order %s is valid, but it is in %q: its postcode was changed", o.ID, deadLetters)
		case !bad && (kept || mentioned):
			if o.calls > 1 { // the story shows a repeated step only once
				in.note(o.ID, "It was sent to the carrier %d times in all.", o.calls)
			}
			in.failf(o.ID, "order %s is valid, but it is in %q: a temporary failure was treated as a permanent one", o.ID, deadLetters)
		case at >= 0 && slices.ContainsFunc(c.booked[at:], func(other *parcel) bool { return other.Customer == o.Customer && other.ID < o.ID }):
			in.failf(o.ID, "order %s was booked before an earlier order of customer %s", o.ID, o.Customer)
		case o.invalid && c.invalidCalls >= loopingCalls:
			in.failf(o.ID, "order %s was sent to the carrier %d times, and the orders behind it are still waiting", o.ID, loopingCalls)
		case at >= 0 || kept:
		case mentioned:
			in.failf(o.ID, "the record for order %s in %q does not hold the original value, so it cannot be replayed", o.ID, deadLetters)
		case i < committed:
			in.failf(o.ID, "order %s is lost: the group has committed past it, but it is neither booked nor in %q", o.ID, deadLetters)
		default:
			looping := o.invalid && o.calls > cautiousCalls
			if o.calls > 0 && !looping && in.timedOut && !last.gone() {
				in.note(o.ID, "The grader stops waiting. It allows a pause of at most 5 s between two attempts.")
			}
			in.failf(o.ID, "the partition is stuck at order %s, which is neither booked nor in %q%s",
				o.ID, deadLetters, cmp.Or(last.excuse(), o.decodingAdvice()))
		}
	}
}

// decodingAdvice returns the end of a verdict about an order that may have failed to decode, or "".
func (o *parcel) decodingAdvice() string {
	postcode, _ := o.Postcode.(string)
	switch {
	case o.calls > 0:
		return ""
	case o.malformed:
		return "; an order that cannot be decoded can never be booked"
	case strings.HasPrefix(postcode, "0"):
		return "; a postcode may start with 0, so decode it as a string, not as a number"
	}
	return ""
}

// holdsValue reports whether a dead letter contains a value: unchanged, as a JSON string, or in base64.
func holdsValue(letter, value []byte) bool {
	quoted, _ := json.Marshal(string(value)) // cannot fail for a string
	return bytes.Contains(letter, value) || bytes.Contains(letter, quoted) || bytes.Contains(letter, base64.StdEncoding.AppendEncode(nil, value))
}
