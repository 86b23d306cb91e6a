// Package client (public API) connects to a Logbook cluster over Logbook's own JSON protocol. It discovers
// leaders and coordinators, follows redirects, reconnects with backoff and retries transient errors. Dial returns the
// high-level API of package stream; Client has one method for each protocol request.
//
// Writes are idempotent: a batch that the client retries after a lost connection or a leader change is stored once.
// docs/guarantees.md lists the exceptions.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/commitguard"
	"logbook/engine/internal/stall"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// ErrClosed is returned by calls on a closed client.
var ErrClosed = errors.New("client: closed")

// Options configure a client. Brokers must be set.
type Options struct {
	Brokers []string // bootstrap addresses, as host:port
	Name    string   // client name shown in broker logs
	User    string   // optional; if set, Token is this user's password
	Token   string
	TLS     *tls.Config
	// Timeout limits a single attempt, not counting the request's own wait time, such as a fetch's. The default is 10 s.
	Timeout time.Duration
	// Patience is the retry timeout: the total time for which transient errors are retried. The default is 30 s. The
	// context can end retries earlier. A pause of the process uses up at most a tenth of it.
	Patience time.Duration
	// Dial, if set, replaces net.Dialer.DialContext.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client sends requests to a cluster over one connection per broker. It is safe for concurrent use.
//
// Any request can fail with ErrClosed, the context's error, failure.Unavailable (wrapping a net.Error) if no broker was
// reachable within Options.Patience, or a *wire.Error. Each method lists its specific codes. Unavailable, NotLeader and
// NotCoordinator mean that retries were exhausted. Unauthorized means that Options.Token is wrong or the user lacks
// permission.
type Client struct {
	opt    Options
	ctx    context.Context
	cancel context.CancelFunc

	mu         sync.Mutex
	conns      map[string]*wire.Conn
	dialing    map[string]chan struct{}
	brokers    []string // bootstrap and discovered addresses
	preferred  int      // brokers[preferred%len(brokers)] is the last broker that responded
	leaders    map[wire.TopicPartition]leader
	topics     map[string]cachedTopic
	coords     map[string]string
	epochs     map[wire.TopicPartition]int32 // highest leader epoch seen
	roundRobin topic.RoundRobinCounters

	lookups   singleflight
	sequences sequencePool
	expansion expansionRatios
}

// cachedTopic is a topic's metadata and the time it was loaded.
type cachedTopic struct {
	wire.Topic
	loaded time.Time
}

// cloneTopic returns a deep copy of t, so that the cache shares nothing with callers.
func cloneTopic(t wire.Topic) wire.Topic {
	t.Settings = maps.Clone(t.Settings)
	t.Effective = slices.Clone(t.Effective)
	t.Partitions = slices.Clone(t.Partitions)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		p.Replicas = slices.Clone(p.Replicas)
		p.ISR = slices.Clone(p.ISR)
	}
	return t
}

// metadataMaxAge is how long topic metadata is cached, so a producer notices added partitions within this time.
const metadataMaxAge = 5 * time.Second

// leader is a partition leader's address and leader epoch. The epoch is 0 if unknown.
type leader struct {
	address string
	epoch   int32
}

// New validates the options and returns a client, which connects on its first request.
func New(opt Options) (*Client, error) {
	if len(opt.Brokers) == 0 {
		return nil, errors.New("client: no brokers configured; give at least one host:port")
	}
	opt.Brokers = slices.Clone(opt.Brokers)
	for i, b := range opt.Brokers {
		b = strings.TrimSpace(b) // the address may come from a list such as "a:9092, b:9092"
		host, port, err := net.SplitHostPort(b)
		if n, perr := strconv.ParseUint(port, 10, 16); err != nil || perr != nil || n == 0 || host == "" {
			return nil, fmt.Errorf("client: broker %q is not host:port", b)
		}
		opt.Brokers[i] = b
	}
	opt.Timeout = cmp.Or(opt.Timeout, 10*time.Second)
	opt.Patience = cmp.Or(opt.Patience, 30*time.Second)
	opt.Name = cmp.Or(opt.Name, "logbook go client")
	c := &Client{
		opt: opt, conns: map[string]*wire.Conn{}, dialing: map[string]chan struct{}{}, brokers: slices.Clone(opt.Brokers),
		leaders: map[wire.TopicPartition]leader{}, topics: map[string]cachedTopic{}, coords: map[string]string{}, epochs: map[wire.TopicPartition]int32{},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

// Close closes every connection. Requests in progress fail with ErrClosed. It returns nil.
func (c *Client) Close() error {
	if c == nil || c.cancel == nil { // tolerate a deferred Close after New has failed
		return ErrClosed
	}
	c.cancel()
	c.sequences.retire()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		conn.Close()
	}
	return nil
}

// getConn returns the connection to address, dialing if needed. Concurrent callers share one dial.
func (c *Client) getConn(ctx context.Context, address string) (*wire.Conn, error) {
	for {
		c.mu.Lock()
		if c.ctx.Err() != nil {
			c.mu.Unlock()
			return nil, ErrClosed
		}
		if conn := c.conns[address]; conn != nil && conn.Err() == nil {
			c.mu.Unlock()
			return conn, nil
		}
		busy := c.dialing[address]
		if busy == nil {
			busy = make(chan struct{})
			c.dialing[address] = busy
			c.mu.Unlock()
			return c.dial(ctx, address, busy)
		}
		c.mu.Unlock()
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *Client) dial(ctx context.Context, address string, busy chan struct{}) (*wire.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, min(c.opt.Timeout, helloTimeout))
	defer cancel()
	d := wire.Dialer{Hello: wire.Hello{Client: c.opt.Name, User: c.opt.User, Token: c.opt.Token}, TLS: c.opt.TLS, Dial: c.opt.Dial}
	conn, err := d.Connect(ctx, address)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.dialing, address)
	close(busy)
	if err != nil {
		if dns, ok := errors.AsType[*net.DNSError](err); ok && !slices.Contains(c.opt.Brokers, address) {
			return nil, fmt.Errorf("a broker advertises %s, but the name %q cannot be resolved here; "+
				"set the broker's LOGBOOK_ADVERTISE to a name that clients can resolve: %w", address, dns.Name, err)
		}
		return nil, err
	}
	if c.ctx.Err() != nil {
		conn.Close()
		return nil, ErrClosed
	}
	c.conns[address] = conn
	return conn, nil
}

// helloTimeout limits the handshake, because a hung broker still accepts TCP connections.
const helloTimeout = 2 * time.Second

// lookupTimeout limits metadata and coordinator lookups.
const lookupTimeout = 3 * time.Second

// sendRequest sends one request to a broker. pollWait is how long the broker may hold the request, as in a long poll,
// and is added to the timeout.
func sendRequest[R any](ctx context.Context, c *Client, a destination, address, kind string, request any, pollWait time.Duration) (R, error) {
	var reply R // decode into a fresh value, so that a retry keeps no fields from an earlier response
	conn, err := c.getConn(ctx, address)
	if err != nil {
		return reply, err
	}
	timeout := c.opt.Timeout
	if kind == "metadata" || kind == "find_coordinator" {
		timeout = min(timeout, lookupTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+pollWait)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	late := time.AfterFunc(idleThreshold, func() { c.watchRequest(ctx, conn, address, a, pollWait, giveUp) })
	defer late.Stop()
	if err = conn.Call(ctx, kind, request, &reply); err != nil && context.Cause(ctx) == errFailedOver {
		err = errFailedOver
	}
	if _, answered := errors.AsType[*wire.Error](err); err != nil && !answered && a.responseLost != nil {
		*a.responseLost = true
	}
	return reply, err
}

// destination holds the callbacks that choose the broker for a request and update that choice after a redirect.
type destination struct {
	address  func(ctx context.Context) (string, error)
	redirect func(address string) // caches the broker address to use next; "" forces a new lookup
	// failedOver, if set, reports whether the partition leader or group coordinator has moved away from address. It asks
	// the other brokers, and caches the new address.
	failedOver   func(ctx context.Context, address string) bool
	responseLost *bool // optional; set to true when a request got no response and so may have been applied
	// awaitsUnfencing, if set, decides whether to retry after a "no eligible leader" error. It returns true if enough
	// brokers are running, so that the request can succeed once the controller unfences them.
	awaitsUnfencing func(ctx context.Context) bool
	// permanent, if set, reports errors that must not be retried, whatever their code.
	permanent func(error) bool
}

// retry sends a request until it succeeds, fails permanently or times out.
func retry[R any](ctx context.Context, c *Client, a destination, kind string, request any, pollWait time.Duration) (R, error) {
	// A final commit or leave is still sent, because programs make them with the context of a signal.
	if err := ctx.Err(); err != nil && kind != "commit_offsets" && kind != "leave_group" {
		var none R
		if c.ctx.Err() != nil {
			return none, ErrClosed
		}
		return none, fmt.Errorf("%s request was not sent: %w", kind, err)
	}

	if kind == "commit_offsets" || kind == "delete_offsets" || kind == "delete_group" {
		if err := commitguard.ForBrokers(c.opt.Brokers).Check(); err != nil {
			return *new(R), err
		}
	}

	began := time.Now()
	patience := stall.StartCountdown(c.opt.Patience, nil)
	defer patience.Stop()
	redirects := 0
	var lastErr error // the previous attempt's error, which is added to the context's error on cancellation
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, maxBackoff) {
		address, err := a.address(ctx)
		if err == nil {
			var reply R
			if reply, err = sendRequest[R](ctx, c, a, address, kind, request, pollWait); err == nil {
				return reply, nil
			}
		}
		var none R
		retriable, redirected := c.classifyError(err, a, began)
		if we, ok := errors.AsType[*wire.Error](err); ok && we.Code == wire.UnknownTopic && stream.IsOpening(ctx) {
			retriable = false
		} else if ok && we.Code == wire.NoEligible && a.awaitsUnfencing != nil {
			retriable = a.awaitsUnfencing(ctx)
		}
		switch {
		case c.ctx.Err() != nil:
			return none, ErrClosed
		case ctx.Err() != nil:
			err = cmp.Or(lastErr, err)
			return none, fmt.Errorf("%s request did not complete: %w (last attempt: %w)", kind, ctx.Err(), err)
		case !retriable:
			return none, err
		case pollWait > 0 && address != "" && lastErr == nil:
			// A long poll gets a second attempt, because its own wait can use up the retry timeout.
		case pause > patience.Remaining():
			return none, asOutage(fmt.Errorf("%s request timed out after %v; last attempt: %w", kind, c.opt.Patience, err))
		}
		if redirected {
			// Follow the first redirect immediately. Back off before further redirects, because they may form a loop.
			redirects++
			if redirects == 1 {
				continue
			}
		} else {
			redirects = 0
		}
		if pause == maxBackoff && a.failedOver != nil {
			c.preferNextBroker() // the one that names the leader or coordinator may be cut off, with stale metadata
		}
		lastErr = err
		select { // back off with jitter
		case <-time.After(pause/2 + rand.N(pause)):
		case <-ctx.Done():
		case <-c.ctx.Done():
		}
	}
}

// asOutage gives the error of exhausted retries the code Unavailable, unless a broker has refused
// the request for a more specific reason.
func asOutage(err error) error {
	we, ok := errors.AsType[*wire.Error](err)
	if ok && we.Code != wire.NotLeader && we.Code != wire.NotCoordinator {
		return err
	}
	return &failure.Error{Code: failure.Unavailable, Message: err.Error(), Err: err}
}

const maxBackoff = time.Second

// newTopicDelay is the time allowed for a new topic's metadata to reach all brokers.
const newTopicDelay = time.Second

// classifyError reports whether err is retriable and whether it redirects to another broker. It also updates the
// cached address.
func (c *Client) classifyError(err error, a destination, began time.Time) (retriable, redirected bool) {
	we, ok := errors.AsType[*wire.Error](err)
	switch {
	case errors.Is(err, ErrClosed):
		return false, false
	case a.permanent != nil && a.permanent(err):
		return false, false
	case errors.Is(err, errFailedOver):
		return true, true
	case isTooLarge(err):
		return false, false // not retriable, because the response would exceed the size limit again
	case !ok: // network error
		a.redirect("")
		// A StrangerError means that the server is not a Logbook broker. Retry only if there is another address to try.
		if _, ok := errors.AsType[*wire.StrangerError](err); ok {
			c.mu.Lock()
			defer c.mu.Unlock()
			return len(c.brokers) > 1, false
		}
		return true, false
	case we.Code == wire.NotLeader || we.Code == wire.NotCoordinator:
		a.redirect(we.Address)
		return true, we.Address != ""
	case we.Code == wire.UnknownTopic:
		// The topic may be so new that this broker has not heard of it. Clear the cached address and retry for a short time.
		a.redirect("")
		return time.Since(began) < newTopicDelay, false
	}
	if we.Temporary() {
		a.redirect("")
	}
	return we.Temporary(), false
}

func isTooLarge(err error) bool {
	_, ok := errors.AsType[*wire.FrameTooLargeError](err)
	return ok
}

// anyBroker returns a destination that rotates through the brokers, starting with the last one that responded.
func (c *Client) anyBroker() destination {
	to := ""
	return destination{
		address: func(context.Context) (string, error) {
			if to != "" {
				return to, nil
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.brokers[c.preferred%len(c.brokers)], nil
		},
		redirect: func(address string) {
			if to = address; to == "" {
				c.preferNextBroker()
			}
		},
	}
}

func (c *Client) preferNextBroker() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.preferred++
}

// Metadata describes the brokers and the named topics; without names, all topics.
//
// Errors: wire.UnknownTopic, and those listed on the Client type.
func (c *Client) Metadata(ctx context.Context, topics ...string) (wire.MetadataReply, error) {
	m, err := retry[wire.MetadataReply](ctx, c, c.anyBroker(), "metadata", wire.Metadata{Topics: topics}, 0)
	if err == nil {
		c.cacheMetadata(m)
	}
	return m, err
}

// cacheMetadata stores the addresses, topics and leaders of a metadata response.
func (c *Client) cacheMetadata(m wire.MetadataReply) {
	c.mu.Lock()
	defer c.mu.Unlock()
	addresses := map[wire.BrokerID]string{}
	for _, b := range m.Brokers {
		addresses[b.ID] = b.Address
		if b.Address != "" && !slices.Contains(c.brokers, b.Address) {
			c.brokers = append(c.brokers, b.Address)
		}
	}
	for _, t := range m.Topics {
		c.topics[t.Name] = cachedTopic{cloneTopic(t), time.Now()}
		for i, p := range t.Partitions {
			tp := wire.TopicPartition{Topic: t.Name, Partition: i}
			if address := addresses[p.Leader]; address != "" && p.LeaderEpoch >= max(c.epochs[tp], c.leaders[tp].epoch) {
				c.leaders[tp] = leader{address, p.LeaderEpoch}
			}
		}
	}
}

// observeEpoch records a partition's leader epoch and returns the highest one seen.
func (c *Client) observeEpoch(topic string, id int, epoch int32) int32 {
	p := wire.TopicPartition{Topic: topic, Partition: id}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.epochs[p] = max(c.epochs[p], epoch)
	return c.epochs[p]
}

// leader returns the destination for requests to a partition's leader.
func (c *Client) leader(topic string, id int) destination {
	p := wire.TopicPartition{Topic: topic, Partition: id}
	return destination{
		address: func(ctx context.Context) (string, error) {
			c.mu.Lock()
			address := c.leaders[p].address
			c.mu.Unlock()
			if address != "" {
				return address, nil
			}
			err := c.lookups.runOnce(ctx, topic, 0, func() error {
				_, err := c.Metadata(ctx, topic)
				return err
			})
			if err != nil {
				return "", err
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			if t, ok := c.topics[topic]; ok && (id < 0 || id >= len(t.Partitions)) {
				return "", &wire.Error{
					Code:    wire.UnknownPartition,
					Message: fmt.Sprintf("topic %q has partitions 0 to %d, and no partition %d", topic, len(t.Partitions)-1, id),
				}
			}
			if address = c.leaders[p].address; address == "" {
				return "", &wire.Error{Code: wire.Unavailable, Message: fmt.Sprintf("%s/%d currently has no leader", topic, id)}
			}
			return address, nil
		},
		redirect: func(address string) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if address == "" {
				delete(c.leaders, p)
				return
			}
			c.leaders[p] = leader{address: address}
		},
		failedOver: func(ctx context.Context, address string) bool {
			if c.leaderChanged(p, address) {
				return true // a concurrent request already found the new leader
			}
			_ = c.lookups.runOnce(ctx, topic+" not at "+address, failoverPollInterval, func() error {
				if m, ok := queryOtherBrokers[wire.MetadataReply](ctx, c, address, "metadata", wire.Metadata{Topics: []string{topic}}); ok {
					c.cacheMetadata(m)
				}
				return nil
			})
			return c.leaderChanged(p, address)
		},
	}
}

// leaderChanged reports whether the cached leader of p is known and differs from address.
func (c *Client) leaderChanged(p wire.TopicPartition, address string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.leaders[p].address
	return now != "" && now != address
}

// coordinator returns the destination for requests to a group's coordinator.
func (c *Client) coordinator(name string) destination {
	return destination{
		address: func(ctx context.Context) (string, error) {
			c.mu.Lock()
			address := c.coords[name]
			c.mu.Unlock()
			if address != "" {
				return address, nil
			}
			r, err := retry[wire.FindCoordinatorReply](ctx, c, c.anyBroker(), "find_coordinator", wire.FindCoordinator{Group: name}, 0)
			if err != nil {
				return "", err
			}
			c.mu.Lock()
			c.coords[name] = r.Broker.Address
			c.mu.Unlock()
			return r.Broker.Address, nil
		},
		redirect: func(address string) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if address == "" {
				delete(c.coords, name)
				return
			}
			c.coords[name] = address
		},
		failedOver: func(ctx context.Context, address string) bool {
			r, ok := queryOtherBrokers[wire.FindCoordinatorReply](ctx, c, address, "find_coordinator", wire.FindCoordinator{Group: name})
			if !ok || r.Broker.Address == "" || r.Broker.Address == address {
				return false
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.coords[name] = r.Broker.Address
			return true
		},
	}
}

// broker returns the destination for requests to the broker with the given ID.
func (c *Client) broker(id wire.BrokerID) destination {
	return destination{
		address: func(ctx context.Context) (string, error) {
			m, err := c.Metadata(ctx)
			if err != nil {
				return "", err
			}
			for _, b := range m.Brokers {
				if b.ID == id {
					return b.Address, nil
				}
			}
			return "", &wire.Error{Code: wire.BadRequest, Message: fmt.Sprintf("the cluster has no broker %d", id)}
		},
		redirect: func(string) {},
	}
}
