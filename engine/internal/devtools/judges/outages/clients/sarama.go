package main

import (
	"context"

	"github.com/IBM/sarama"
)

func produceSarama(name string, brokers []string) error {
	config := sarama.NewConfig()
	config.ClientID = name
	config.Net.MaxOpenRequests = 1 // which sarama's idempotence requires
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Return.Successes = true

	p, err := sarama.NewAsyncProducer(brokers, config)
	if err != nil {
		return err
	}
	go func() {
		for {
			select {
			case m := <-p.Successes():
				report(m.Value.(sarama.ByteEncoder))
			case err := <-p.Errors():
				exitOn(err)
			}
		}
	}()

	for partition, value := range input() {
		p.Input() <- &sarama.ProducerMessage{
			Topic: name, Partition: partition, Value: sarama.ByteEncoder(value),
		}
	}
	return nil
}

func consumeSarama(name string, brokers []string) error {
	config := sarama.NewConfig()
	config.ClientID = name
	config.Consumer.Offsets.Initial = sarama.OffsetNewest
	config.Consumer.Group.Session.Timeout = sessionTimeout
	config.Consumer.Group.Heartbeat.Interval = heartbeatInterval

	g, err := sarama.NewConsumerGroup(brokers, name, config)
	if err != nil {
		return err
	}
	defer g.Close()

	return g.Consume(context.Background(), []string{name}, handler{})
}

// handler ends the session as soon as it is done with one partition.
type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	var m member
	for r := range c.Messages() {
		m.read(r.Value)
		s.MarkMessage(r, "")
		if m.done() {
			break
		}
	}
	return nil
}
