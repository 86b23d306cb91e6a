package kafkatest

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"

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

// processConn is a process's end of a connection. franz-go sends one whole request with each Write.
type processConn struct {
	net.Conn
	p      *Process
	broken atomic.Bool // by LostRequest
	fatal  atomic.Bool // the process is killed when the connection closes
}

func (p *Process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := p.run.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &processConn{Conn: conn, p: p}, nil
}

func (c *processConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	switch {
	case err == nil:
	case c.fatal.Load():
		c.p.kill()
	case c.broken.Load():
		err = io.EOF
	}
	return n, err
}

func (c *processConn) Write(frame []byte) (int, error) {
	if c.broken.Load() {
		return len(frame), nil
	}
	if len(frame) < 4 {
		return c.Conn.Write(frame)
	}
	q, ok := parseRequest(frame)
	if !ok {
		return c.Conn.Write(frame)
	}
	p, r, key := c.p, c.p.run, kmsg.Key(q.body.Key())
	p.noteMembership(q.body)
	errs, isPoint := requestErrors[key]
	if !isPoint {
		return c.Conn.Write(frame)
	}
	if !q.hasResponse() {
		p.wroteWithoutAcks.Store(true)
	}
	s := r.describe(q)
	fault := Outage
	if r.refuses(s.series) {
		r.trace.notef("%s: %s", s.text, errs.retriable)
	} else {
		fault = p.pass(s)
	}
	selected := Requests{Type: key.Name(), ClientID: faultyClientID}
	switch fault {
	case "", Sigterm:
		return c.Conn.Write(frame)
	case LostRequest:
		c.broken.Store(true)
		return len(frame), c.Close()
	case CrashBefore:
		p.kill()
		return 0, net.ErrClosed
	case LostResponse, CrashAfter:
		c.fatal.Store(fault == CrashAfter)
		r.DropResponses(selected)
		if fault == CrashAfter && !q.hasResponse() {
			defer p.kill()
		}
	case RetriableError, Outage:
		r.FailRequests(selected, errs.retriable)
	case PermanentError:
		p.commitRefused.Store(key == kmsg.OffsetCommit)
		r.trace.notef("the broker answers %s", errs.permanent)
		r.FailRequests(selected, errs.permanent)
	}
	if _, err := c.Conn.Write(replaceClientID(frame, q.clientID, faultyClientID)); err != nil {
		return 0, err
	}
	return len(frame), nil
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
	case *kmsg.ConsumerGroupHeartbeatRequest:
		p.groups[q.Group] = true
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

// describe returns a request that is a point as a step.
func (r *Run) describe(q request) step {
	name := kmsg.NameForKey(q.body.Key())
	s := step{series: series{name, requestSeries}, faults: requestFaults}
	var details []string
	offsets := map[commitKey]int64{}
	addOffset := func(group, topic string, partition int32, offset int64) {
		key := commitKey{name, group, fmt.Sprintf("%s/%d", topic, partition)}
		offsets[key], details = offset, append(details, fmt.Sprintf("%s, offset %d", key.partition, offset))
	}
	countCommitted := func(last int) int {
		for key, offset := range offsets {
			last += int(max(offset-r.trace.committed[key], 0))
			r.trace.committed[key] = max(offset, r.trace.committed[key])
		}
		return last
	}
	// A transaction may hold any number of records, so its steps are numbered by the last record that was written.
	countWritten := func(last int) int { return max(last+1, r.trace.counts[series{kmsg.Produce.Name(), requestSeries}]) }
	switch body := q.body.(type) {
	case *kmsg.ProduceRequest:
		records := 0
		for _, t := range body.Topics {
			for _, p := range t.Partitions {
				var batch kmsg.RecordBatch
				_ = batch.ReadFrom(p.Records) // an old message set has no count, and counts as one record
				records += max(int(batch.NumRecords), 1)
				details = append(details, fmt.Sprintf("%d to %s/%d", batch.NumRecords, r.topicName(t.Topic, t.TopicID), p.Partition))
			}
		}
		s.faults, s.covers = produceFaults, func(last int) int { return last + records }
		if !q.hasResponse() {
			s.faults = unansweredFaults
		}
	case *kmsg.OffsetCommitRequest:
		for _, t := range body.Topics {
			for _, p := range t.Partitions {
				addOffset(body.Group, r.topicName(t.Topic, t.TopicID), p.Partition, p.Offset)
			}
		}
		s.covers = countCommitted
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range body.Topics {
			for _, p := range t.Partitions {
				addOffset(body.Group, r.topicName(t.Topic, t.TopicID), p.Partition, p.Offset)
			}
		}
		s.covers = countCommitted
	case *kmsg.AddOffsetsToTxnRequest:
		s.covers = countWritten
	case *kmsg.EndTxnRequest:
		s.covers, details = countWritten, []string{"abort"}
		if body.Commit {
			details[0] = "commit"
		}
	}
	slices.Sort(details)
	s.text = strings.TrimSuffix("sends "+name+": "+strings.Join(details, "; "), ": ")
	return s
}

// topicName returns the name of a topic that a request gives by name or by ID.
func (c *Cluster) topicName(name string, id [16]byte) string {
	if name != "" {
		return name
	}
	for _, b := range c.brokers {
		if s := c.Server(b.id); s != nil {
			if t := s.Service().Image().TopicByID(id); t != nil {
				return t.Name
			}
		}
	}
	return hex.EncodeToString(id[:])
}
