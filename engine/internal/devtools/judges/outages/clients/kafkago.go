package main

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
)

// produceKafkaGo is not idempotent, which kafka-go does not support.
func produceKafkaGo(name string, brokers []string) error {
	given := func(m kafka.Message, _ ...int) int { return m.WriterData.(int) }
	w := &kafka.Writer{
		Addr:         kafka.TCP(brokers...),
		Transport:    &kafka.Transport{ClientID: name},
		Topic:        name,
		Balancer:     kafka.BalancerFunc(given),
		RequiredAcks: kafka.RequireAll,
		BatchTimeout: 200 * time.Millisecond,
		Async:        true,
		Completion: func(batch []kafka.Message, err error) {
			exitOn(err)
			for _, m := range batch {
				report(m.Value)
			}
		},
	}

	for partition, value := range input() {
		m := kafka.Message{Value: value, WriterData: int(partition)}
		if err := w.WriteMessages(context.Background(), m); err != nil {
			return err
		}
	}
	return nil
}

func consumeKafkaGo(name string, brokers []string) error {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:           brokers,
		Dialer:            &kafka.Dialer{ClientID: name, Timeout: kafka.DefaultDialer.Timeout},
		GroupID:           name,
		Topic:             name,
		StartOffset:       kafka.LastOffset,
		CommitInterval:    time.Second,
		SessionTimeout:    sessionTimeout,
		HeartbeatInterval: heartbeatInterval,
	})
	defer reader.Close()

	var m member
	for !m.done() {
		r, err := reader.FetchMessage(context.Background())
		if err != nil {
			return err
		}

		m.read(r.Value)
		if err := reader.CommitMessages(context.Background(), r); err != nil {
			return err
		}
	}
	return nil
}
