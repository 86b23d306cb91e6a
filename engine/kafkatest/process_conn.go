package kafkatest

import (
	"context"
	"encoding/binary"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestErrors lists the requests that are points, each with its RetriableError and PermanentError. A real broker can
// send these without a change of its own state, unlike PRODUCER_FENCED, for example.
var requestErrors = map[kmsg.Key]struct{ retriable, permanent string }{
	kmsg.Produce:            {"NOT_ENOUGH_REPLICAS", "TOPIC_AUTHORIZATION_FAILED"},
	kmsg.OffsetCommit:       {"COORDINATOR_LOAD_IN_PROGRESS", "GROUP_AUTHORIZATION_FAILED"},
	kmsg.AddPartitionsToTxn: {"COORDINATOR_LOAD_IN_PROGRESS", "TOPIC_AUTHORIZATION_FAILED"},
	kmsg.AddOffsetsToTxn:    {"COORDINATOR_LOAD_IN_PROGRESS", "GROUP_AUTHORIZATION_FAILED"},
	kmsg.TxnOffsetCommit:    {"COORDINATOR_LOAD_IN_PROGRESS", "GROUP_AUTHORIZATION_FAILED"},
	kmsg.EndTxn:             {"COORDINATOR_LOAD_IN_PROGRESS", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"},
}

// faultyClientID replaces the client.id of the request that a fault must hit, since others may be in flight.
const faultyClientID = "kafkatest-sweep"

// processConn is a process's end of a connection.
type processConn struct {
	net.Conn
	p      *Process
	broken atomic.Bool // no more requests reach the broker
	fatal  atomic.Bool // the process is killed when the connection closes

	writeMu sync.Mutex
	unsent  []byte // the start of a request
	opaque  bool   // the client does not speak Kafka's protocol
}

func (p *Process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	p.awaitThaw()
	conn, err := p.cluster.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}

	p.connected.Store(true)
	if p.run != nil {
		p.run.wired.Store(conn.LocalAddr().String(), true)
	}
	return &processConn{Conn: conn, p: p}, nil
}

func (c *processConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.p.awaitThaw()
	switch {
	case err == nil:
	case c.fatal.Load():
		c.p.kill()
	case c.broken.Load():
		err = io.EOF
	}
	return n, err
}

// Write collects whole requests, because kafka-go sends one in several parts.
func (c *processConn) Write(b []byte) (int, error) {
	c.p.awaitThaw()
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	if c.opaque {
		return c.Conn.Write(b)
	}

	c.unsent = append(c.unsent, b...)
	for len(c.unsent) >= 4 {
		size := 4 + int(min(binary.BigEndian.Uint32(c.unsent), maxInspectedRequest))
		if size > maxInspectedRequest {
			c.opaque = true
			size = len(c.unsent)
		}
		if len(c.unsent) < size {
			break
		}

		frame := c.unsent[:size]
		c.unsent = c.unsent[size:]
		if err := c.send(frame); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func (c *processConn) send(frame []byte) error {
	if c.broken.Load() {
		return nil
	}
	q, ok := parseRequest(frame)
	if !ok {
		return c.forward(frame)
	}

	c.p.noteMembership(q.body)
	if c.p.run == nil {
		return c.forward(frame)
	}
	if fetch, ok := q.body.(*kmsg.FetchRequest); ok {
		c.noteFetch(fetch)
		c.limitFetch(fetch)
		return c.forward(q.encode())
	}
	if _, isPoint := requestErrors[kmsg.Key(q.body.Key())]; isPoint {
		return c.sendPoint(q, frame)
	}
	return c.forward(frame)
}

func (c *processConn) forward(frame []byte) error {
	_, err := c.Conn.Write(frame)
	return err
}

// noteFetch keeps track of where the process starts to read. That is the group's committed offset,
// or wherever the client goes without one.
func (c *processConn) noteFetch(q *kmsg.FetchRequest) {
	p := c.p
	p.run.fetched.Store(true)

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range q.Topics {
		for _, partition := range t.Partitions {
			name := partitionName(p.run.topicName(t.Topic, t.TopicID), partition.Partition)
			if offset, ok := p.startOffsets[name]; !ok || partition.FetchOffset < offset {
				p.startOffsets[name] = partition.FetchOffset
			}
		}
	}
}

// limitFetch makes the broker answer sooner, or with less, as it is always free to.
func (c *processConn) limitFetch(q *kmsg.FetchRequest) {
	r := c.p.run
	if c.p.usedDialer.Load() { // kafka-go's Close waits for the response, by default for 9 seconds
		q.MaxWaitMillis = min(q.MaxWaitMillis, int32(r.timing.interval.Milliseconds()))
	}
	if r.trace.planned.severalPolls {
		q.MaxBytes = 1 // the first batch is returned whatever its size
	}
}

// sendPoint sends a request that is a point, with its fault.
func (c *processConn) sendPoint(q request, frame []byte) error {
	p, r, key := c.p, c.p.run, kmsg.Key(q.body.Key())
	if key != kmsg.OffsetCommit && p.held.Load().isOverdue() {
		c.hang()
		return nil
	}

	if !q.hasResponse() {
		p.wroteWithoutAcks.Store(true)
	}
	p.mu.Lock()
	startOffsets := maps.Clone(p.startOffsets)
	p.mu.Unlock()

	errs := requestErrors[key]
	s := r.describe(q, startOffsets)
	fault := Outage
	if r.refuses(s.series) {
		r.trace.notef("%s: %s", s.text, errs.retriable)
	} else {
		fault = p.pass(s)
	}
	if fault == "" || fault == Sigterm {
		return c.forward(frame)
	}

	// Unlike franz-go, other clients may not retry a commit.
	if key == kmsg.OffsetCommit && (fault == PermanentError || p.usedDialer.Load()) {
		p.commitRefused.Store(true)
	}

	selected := Requests{Type: key.Name(), ClientID: faultyClientID}
	switch fault {
	case LostRequest:
		c.broken.Store(true)
		return c.Close()
	case CrashBefore:
		if r.fetched.Load() && canHold(q) {
			c.holdWrite()
			return nil
		}
		p.kill()
		return net.ErrClosed
	case LostResponse:
		r.DropResponses(selected)
	case CrashAfter:
		c.fatal.Store(true)
		p.doomed.Store(true)
		r.DropResponses(selected)
		if !q.hasResponse() {
			defer p.kill()
		}
	case RetriableError, Outage:
		r.FailRequests(selected, errs.retriable)
	case PermanentError:
		r.trace.notef("the broker answers %s", errs.permanent)
		r.FailRequests(selected, errs.permanent)
	case partitionError, latePartitionError:
		c.refusePartition(selected, errs.permanent)
	}
	return c.forward(replaceClientID(frame, q.clientID, faultyClientID))
}

// holdWrite makes the current request a heldWrite.
func (c *processConn) holdWrite() {
	p := c.p
	p.doomed.Store(true)
	p.held.Store(&heldWrite{since: time.Now()})
	c.hang()
	time.AfterFunc(min(p.holdTime(), maxWriteHold), p.kill)
}

// hang discards all further requests, and kills the process if its client stops waiting.
func (c *processConn) hang() {
	c.fatal.Store(true)
	c.broken.Store(true)
}

// refusePartition fails the batch that holds the record of the planned point.
func (c *processConn) refusePartition(selected Requests, kafkaError string) {
	r := c.p.run
	batch := r.trace.plannedBatch
	r.trace.notef("the broker answers %s for %s", kafkaError, batch.partition)

	code, _ := parseErrorCode(kafkaError)
	last := r.trace.planned.fault == latePartitionError
	r.inject(selected, fault{action: failPartition, code: code, batch: batch.index, last: last})
}

func replaceClientID(frame []byte, old, id string) []byte {
	const at = 12 // after the size, API key, version and correlation ID
	out := slices.Concat(frame[:at], kbin.AppendString(nil, id), frame[at+2+len(old):])
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out
}

// noteMembership keeps track of the groups and transactions that the process takes part in.
func (p *Process) noteMembership(body kmsg.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch q := body.(type) {
	case *kmsg.JoinGroupRequest:
		p.groups[q.Group] = true
	case *kmsg.SyncGroupRequest:
		p.cluster.ledger.noteGeneration(q.Group, q.Generation)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		p.groups[q.Group] = true
		p.cluster.ledger.noteGeneration(q.Group, q.MemberEpoch)
	case *kmsg.ProduceRequest:
		if q.TransactionID != nil {
			p.transactions[*q.TransactionID] = true
		}
	case *kmsg.AddPartitionsToTxnRequest:
		p.transactions[q.TransactionalID] = true
	case *kmsg.AddOffsetsToTxnRequest:
		p.transactions[q.TransactionalID] = true
	case *kmsg.TxnOffsetCommitRequest:
		p.transactions[q.TransactionalID] = true
	case *kmsg.EndTxnRequest:
		p.transactions[q.TransactionalID] = false
	}
}
