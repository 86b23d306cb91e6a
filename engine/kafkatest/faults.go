package kafkatest

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// Requests specifies which Kafka requests an injected fault affects: the next Count requests of one type, on any
// broker. If a request matches several faults, only the one that was injected first applies, except that FailRequests
// can fail several of its topics or groups.
//
// If a request carries several topics or groups, FailRequests fails only the selected one. The
// other topics of an AddPartitionsToTxn then get OPERATION_NOT_ATTEMPTED, as in Kafka. The other
// faults affect the whole request. Topic also matches a Metadata or OffsetFetch request for all
// topics.
//
// A Fetch error reaches every selected partition of the consumer's fetch session. A fetch that is
// already waiting at the broker is not affected, so an idle consumer sees the error after its
// fetch.max.wait.ms.
type Requests struct {
	Type     string // as in Kafka's protocol guide, such as "Produce" or "OffsetCommit"
	Count    int    // number of requests to affect; 0 means 1, and a negative value means all until Heal is called
	ClientID string // if set, only the requests of this client.id
	// Topic, if set, selects the requests that name this topic or its ID, or read it in their fetch session. The topic need
	// not exist yet. It fails the test if requests of this Type name no topics.
	Topic string
	// Group, if set, selects the requests that name this group. It fails the test if requests of this Type name no groups.
	Group string
	// Skip is the number of matching requests to let pass first. Those that another fault affects count too.
	Skip int
}

// DropResponses lets the broker apply the matching requests, and then closes the connection before it responds. The
// client cannot know the outcome. Produce requests with acks=0 have no response, so they never match.
func (c *Cluster) DropResponses(r Requests) {
	c.t.Helper()
	c.inject(r, fault{action: dropResponse})
}

// FailRequests answers the requests with a Kafka error, without applying them. The error is a name, such as
// "NOT_ENOUGH_REPLICAS", or a number. It works for the requests of producers, consumers and transactions.
//
// If r selects a topic or group, the other topics or groups in the same request are served as usual.
func (c *Cluster) FailRequests(r Requests, kafkaError string) {
	c.t.Helper()
	code, ok := parseErrorCode(kafkaError)
	if !ok {
		c.t.Fatalf("kafkatest: unknown Kafka error %q; use a name such as NOT_ENOUGH_REPLICAS, or its number", kafkaError)
	}
	c.inject(r, fault{action: failRequest, code: code})
}

// DelayRequests holds the requests back for a time, or until Heal. Later requests on the same connection wait too. A
// request that is held back is still applied if its client exits.
func (c *Cluster) DelayRequests(r Requests, delay time.Duration) {
	c.t.Helper()
	c.inject(r, fault{action: delayRequest, delay: delay})
}

// DuplicateRequests delivers the requests to the broker twice. The client gets the second response.
func (c *Cluster) DuplicateRequests(r Requests) {
	c.t.Helper()
	c.inject(r, fault{action: duplicateRequest})
}

// PendingFaults returns how many injected request faults are still waiting for a matching request, not counting those
// with a negative Count. Assert that it is 0 to verify that the program under test triggered every fault.
func (c *Cluster) PendingFaults() int {
	c.faults.mu.Lock()
	defer c.faults.mu.Unlock()
	n := 0
	for _, f := range c.faults.pending {
		n += max(f.remaining, 0)
	}
	return n
}

func (c *Cluster) inject(r Requests, f fault) {
	c.t.Helper()
	c.requirePlaintext()
	key, ok := parseRequestType(r.Type)
	if !ok {
		c.t.Fatalf("kafkatest: unknown request type %q; use a name such as Produce, Fetch or OffsetCommit", r.Type)
	}
	if f.action == failRequest && !slices.Contains(failable, key) {
		c.t.Fatalf("kafkatest: cannot build an error response to %s; drop its response instead", key.Name())
	}
	if err := r.checkSelectors(key); err != nil {
		c.t.Fatalf("kafkatest: the fault can never match: %v", err)
	}
	f.key, f.clientID, f.remaining, f.skip = key, r.ClientID, cmp.Or(r.Count, 1), r.Skip
	f.selector = selector{topic: r.Topic, group: r.Group}
	c.faults.add(f)
}

func (r Requests) checkSelectors(key kmsg.Key) error {
	body := reflect.TypeOf(key.Request()).Elem()
	switch {
	case r.Skip < 0:
		return fmt.Errorf("cannot skip %d requests; use 0 or more", r.Skip)
	case r.Group != "" && !hasField(body, groupFields):
		return fmt.Errorf("%s requests name no group; select them by client ID instead of group %q", key.Name(), r.Group)
	case r.Topic != "" && !hasField(body, topicFields):
		return fmt.Errorf("%s requests name no topic; select them by client ID instead of topic %q", key.Name(), r.Topic)
	case r.Topic != "" && r.Group != "" && hasField(body, []string{"ResourceName"}):
		return fmt.Errorf("a resource in a %s request is a topic or a group; select only one", key.Name())
	case r.Topic != "":
		return topic.CheckName("topic", r.Topic)
	}
	return nil
}

var errEncrypted = errors.New("kafkatest: request faults and the topic and group helpers need brokers without TLS")

func (c *Cluster) requirePlaintext() {
	c.t.Helper()
	if c.encrypted.Load() {
		c.t.Fatal(errEncrypted)
	}
}

func parseRequestType(name string) (kmsg.Key, bool) {
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		if key.Request() != nil && strings.EqualFold(key.Name(), name) {
			return key, true
		}
	}
	return 0, false
}

func parseErrorCode(name string) (int16, bool) {
	if strings.EqualFold(name, "NOT_LEADER_OR_FOLLOWER") { // franz-go knows this error by its old name, NOT_LEADER_FOR_PARTITION
		return kerr.NotLeaderForPartition.Code, true
	}
	for code := int16(-1); code < 1000; code++ {
		if e := kerr.TypedErrorForCode(code); e != nil && (strings.EqualFold(e.Message, name) || strconv.Itoa(int(e.Code)) == name) {
			return e.Code, true
		}
	}
	return 0, false
}

type action int

const (
	dropResponse action = iota + 1
	failRequest
	delayRequest
	duplicateRequest
	failPartition // of a Produce request
)

type fault struct {
	selector
	action    action
	key       kmsg.Key
	clientID  string
	skip      int
	remaining int
	code      int16
	delay     time.Duration
	healed    <-chan struct{}

	// For failPartition.
	batch batchIndex
	last  bool // the error follows the other partitions in the response
}

// faults holds the request faults of a cluster.
type faults struct {
	mu      sync.Mutex
	pending []fault
	healed  chan struct{} // closed when the faults are removed, to release delayed requests
}

func (fs *faults) add(f fault) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.healed == nil {
		fs.healed = make(chan struct{})
	}
	f.healed = fs.healed
	fs.pending = append(fs.pending, f)
}

func (fs *faults) clear() {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.healed != nil {
		close(fs.healed)
	}
	fs.pending, fs.healed = nil, nil
}

func (fs *faults) has(key kmsg.Key) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return slices.ContainsFunc(fs.pending, func(f fault) bool { return f.key == key })
}

// take returns the faults that apply to a request, and decrements their counts. There is more than one only if they
// fail different parts of it.
func (fs *faults) take(r request, image *metadata.Image) (taken []fault) {
	if r.clientID == helperClientID {
		return nil
	}
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for i := range fs.pending {
		f := &fs.pending[i]
		f.selector = f.resolve(image)
		excludes := func(earlier fault) bool {
			return !earlier.failsPartly(r) || !f.failsPartly(r) || !f.disjoint(earlier.selector)
		}
		switch {
		case !f.appliesTo(r):
		case f.skip > 0:
			f.skip--
		case !slices.ContainsFunc(taken, excludes):
			f.remaining--
			taken = append(taken, *f)
		}
	}
	fs.pending = slices.DeleteFunc(fs.pending, func(f fault) bool { return f.remaining == 0 })
	return taken
}

func (f fault) appliesTo(r request) bool {
	if f.key.Int16() != r.body.Key() || (f.clientID != "" && f.clientID != r.clientID) || (f.action == dropResponse && !r.hasResponse()) {
		return false
	}
	if fetch, ok := r.expanded.(*kmsg.FetchRequest); ok && f.failsPartly(r) && len(fetch.Topics) == 0 {
		return false // no partition could carry the error
	}
	return f.matches(reflect.ValueOf(f.expand(r.expanded)).Elem())
}
