package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/failure"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// txnCopier is an exactly-once pipeline: a consumer group that copies the main workload's topic to another topic in
// transactions.
type txnCopier struct {
	name    string
	address string // the cluster's URL, whose scheme selects the protocol
	ctx     context.Context
	stop    context.CancelFunc
	members sync.WaitGroup
}

// copierMembers is the number of consumers in each group that copies the topic transactionally.
const copierMembers = 2

// startCopiers starts two exactly-once pipelines, one over Logbook's JSON protocol and one over the Kafka protocol.
func startCopiers(ctx context.Context, t *cluster) ([]*txnCopier, error) {
	all := []*txnCopier{
		{name: "copies-logbook", address: "logbook://" + strings.Join(t.addresses(0), ",")},
		{name: "copies-kafka", address: "kafka://" + strings.Join(t.addresses(1), ",")},
	}
	for _, c := range all {
		log, err := opener.Open(c.address)
		if err != nil {
			return nil, err
		}
		_, err = log.OpenTopic(ctx, c.name, partitions, nil)
		if err = errors.Join(err, log.Close()); err != nil {
			return nil, err
		}
		c.ctx, c.stop = context.WithCancel(ctx)
		for i := range copierMembers {
			c.members.Go(func() {
				for c.ctx.Err() == nil {
					if c.runMember(fmt.Sprint(c.name, "-", i)) != nil {
						wait(c.ctx, 200*time.Millisecond)
					}
				}
			})
		}
	}
	return all, nil
}

// runMember copies records until an error other than a rebalance occurs.
func (c *txnCopier) runMember(id string) error {
	log, err := opener.Open(c.address)
	if err != nil {
		return err
	}
	defer log.Close()
	m, err := log.JoinGroup(c.ctx, c.name, stream.MemberOptions{Topics: []string{topicName}})
	if err != nil {
		return err
	}
	p, err := log.TransactionalProducer(c.ctx, id, stream.TransactionOptions{Reads: m})
	if err != nil {
		return err
	}
	for {
		err := p.Transact(c.ctx, func(tx *stream.Transaction) error {
			records, err := m.Fetch(c.ctx, 5000)
			for _, r := range records {
				if err := tx.Append(c.ctx, c.name, record.Record{Key: fmt.Append(nil, r.Partition), Value: fmt.Appendf(nil, "%d/%s", r.Partition, r.Value)}); err != nil {
					return err
				}
			}
			return err
		})
		if e, ok := errors.AsType[*failure.Error](err); err != nil && (!ok || e.Code != failure.Rejoin && e.Code != failure.UnknownMember) {
			return err
		}
	}
}

// verify waits for the copy to complete, and checks that it has every record exactly once and in order.
func (c *txnCopier) verify(ctx context.Context, t *cluster, written [partitions]int) error {
	defer c.members.Wait()
	defer c.stop()
	r, err := kgo.NewClient(kgo.SeedBrokers(t.addresses(1)...), kgo.ConsumeTopics(c.name), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.DisableFetchSessions())
	if err != nil {
		return err
	}
	defer r.Close()
	var next [partitions]int
	var problem error
	for last := time.Now(); next != written && problem == nil; {
		poll, cancel := context.WithTimeout(ctx, time.Second)
		r.PollFetches(poll).EachRecord(func(r *kgo.Record) {
			from, value, _ := strings.Cut(string(r.Value), "/")
			p, err := strconv.Atoi(from)
			if problem == nil && (err != nil || p >= partitions || value != fmt.Sprint(next[p])) {
				problem = fmt.Errorf("%s: got value %s, want %d: a record was lost, duplicated or out of order", c.name, r.Value, next[p%partitions])
				return
			}
			next[p]++
			last = time.Now()
		})
		cancel()
		if ctx.Err() != nil || time.Since(last) > recoveryTimeout {
			return fmt.Errorf("%s: the copy of the topic is incomplete: got %v records per partition, want %v", c.name, next, written)
		}
	}
	if problem == nil {
		fmt.Printf("%s: %v copied in transactions, exactly once and in order\n", c.name, next)
	}
	return problem
}
