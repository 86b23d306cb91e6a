// Package txntest lets a test run a transaction step by step, and leave it open.
package txntest

import (
	"context"
	"testing"
	"time"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// Producer is a transactional producer that sends each batch at once. An error fails the test.
type Producer struct {
	ID        stream.ProducerID
	Transport stream.Transport // may be replaced, to continue on another broker

	t         testing.TB
	sequences map[stream.Partition]int32
}

// Start initializes a producer, which aborts the open transaction of any earlier one with the same transactional ID.
func Start(t testing.TB, transport stream.Transport, id string, timeout time.Duration) *Producer {
	t.Helper()
	p := &Producer{t: t, Transport: transport, sequences: map[stream.Partition]int32{}}
	var err error
	p.ID, err = transport.BeginProducer(context.Background(), stream.ProducerID{Transactional: id, ID: -1, Epoch: -1}, timeout)
	p.check(err)
	return p
}

// Append writes one batch, and begins a transaction if none is open.
func (p *Producer) Append(to stream.Partition, records ...record.Record) {
	p.t.Helper()
	p.check(p.Transport.AddToTransaction(context.Background(), p.ID, []stream.Partition{to}, ""))
	batch, err := record.V2.AppendFrames(nil, records, record.Encoding{
		Timestamp: time.Now(), Transactional: true, Producer: &record.Producer{ID: p.ID.ID, Epoch: p.ID.Epoch, BaseSequence: p.sequences[to]},
	})
	p.check(err)
	p.check(p.Transport.ProduceInTransaction(context.Background(), p.ID, to, batch))
	p.sequences[to] += int32(len(records))
}

// AddOffsets adds a group's offsets to the transaction, and begins one if none is open.
func (p *Producer) AddOffsets(group string, offsets map[stream.Partition]int64) {
	p.t.Helper()
	ctx := context.Background()
	p.check(p.Transport.AddToTransaction(ctx, p.ID, nil, group))
	p.check(p.Transport.CommitInTransaction(ctx, p.ID, group, stream.Membership{}, stream.Positions{Offsets: offsets}))
}

// End commits or aborts the transaction.
func (p *Producer) End(commit bool) {
	p.t.Helper()
	next, err := p.Transport.EndTransaction(context.Background(), p.ID, commit)
	p.check(err)
	if next != p.ID {
		p.ID = next
		clear(p.sequences)
	}
}

func (p *Producer) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatalf("transactional producer %q: %v", p.ID.Transactional, err)
	}
}
