package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

func produceFranz(name string, brokers []string) error {
	c, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...),
		kgo.ClientID(name),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)
	if err != nil {
		return err
	}
	defer c.Close()

	for partition, value := range input() {
		r := &kgo.Record{Topic: name, Partition: partition, Value: value}
		c.Produce(context.Background(), r, func(r *kgo.Record, err error) {
			exitOn(err)
			report(r.Value)
		})
	}
	return nil
}

func consumeFranz(name string, brokers []string) error {
	c, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...),
		kgo.ClientID(name),
		kgo.ConsumerGroup(name),
		kgo.ConsumeTopics(name),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		kgo.SessionTimeout(sessionTimeout),
		kgo.HeartbeatInterval(heartbeatInterval),
	)
	if err != nil {
		return err
	}
	defer c.Close()

	var m member
	for !m.done() {
		fetches := c.PollFetches(context.Background())
		for r := range fetches.RecordsAll() {
			m.read(r.Value)
		}
		if err := fetches.Err(); err != nil {
			return err
		}
	}
	return c.CommitUncommittedOffsets(context.Background())
}
