package main

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkaclient"
	"logbook/engine/stream"
)

// The clients under test.
const (
	memberClient = "`stream.Member`"
	plainClient  = "franz-go"
)

// clientTargets returns a target for each client of one broker.
func clientTargets(broker target) []target {
	member, plain := broker, broker
	member.name, plain.name = memberClient, plainClient
	return []target{member, plain}
}

// joinAndRead measures the rate at which a new group's only member reads one partition while 11
// others are idle, from connecting to the last record. One group follows another until the turn
// is over.
func joinAndRead(opt stream.MemberOptions) measurement {
	return func(ctx context.Context, t trial) error {
		return t.withTopic(ctx, 12, 1, func(_ *kadm.Client, topic string) error {
			if err := t.fillPartitions(ctx, topic, 1, t.records); err != nil {
				return err
			}

			opt := opt
			opt.Topics = []string{topic}
			return t.repeat(func() ([]float64, error) {
				read := t.readWithFranzGo
				if t.name == memberClient {
					read = t.readWithMember
				}

				var records int
				var total time.Duration
				for total < t.duration {
					took, err := read(ctx, opt)
					if err != nil {
						return nil, err
					}
					records, total = records+t.records, total+took
				}
				return []float64{float64(records) * valueBytes / 1e6 / total.Seconds()}, nil
			})
		})
	}
}

func (t trial) readWithMember(ctx context.Context, opt stream.MemberOptions) (time.Duration, error) {
	start := time.Now()
	c, err := kafkaclient.Dial(kafkaclient.Options{Brokers: t.addresses})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	m, err := c.JoinGroup(ctx, rand.Text(), opt)
	if err != nil {
		return 0, err
	}
	defer m.Close()

	for n := 0; n < t.records; {
		got, err := m.Fetch(ctx, 1000)
		if err != nil {
			return 0, err
		}
		n += len(got)
	}
	return time.Since(start), nil
}

// readWithFranzGo uses the fetch wait, fetch size and isolation level of a stream.Member.
func (t trial) readWithFranzGo(ctx context.Context, opt stream.MemberOptions) (time.Duration, error) {
	start := time.Now()
	c, err := t.connect(kgo.ConsumerGroup(rand.Text()), kgo.ConsumeTopics(opt.Topics...),
		kgo.FetchMaxWait(50*time.Millisecond), kgo.FetchMaxPartitionBytes(4<<20),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return 0, err
	}
	defer c.Close()

	for n := 0; n < t.records; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		n += fetches.NumRecords()
	}
	return time.Since(start), nil
}
