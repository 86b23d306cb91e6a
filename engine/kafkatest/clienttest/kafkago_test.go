package clienttest

import (
	"testing"
	"time"

	"github.com/segmentio/kafka-go"

	"logbook/engine/kafkatest"
)

func TestKafkaGo(t *testing.T) {
	periodic := kafkaGoReader{commitInterval: time.Second}
	early := kafkaGoReader{commitInterval: time.Second, flaw: "commit first"}
	runCases(t, []sweepCase{
		{"synchronous commits", shipsAll(kafkaGoReader{}), ""},
		{"periodic commits", shipsAll(periodic), ""},
		{"acks=all", storesAll(kafkaGoWriter{}, false), ""},
		{"relay", forwardsAll(periodic, kafkaGoWriter{batchSize: 1}), ""},

		{"early relay", forwardsAll(early, kafkaGoWriter{batchSize: 1}), lostWrite},
		{"newest offset", shipsAll(kafkaGoReader{flaw: "newest"}), "started at the end of orders/0"},
		{"ReadMessage", shipsAll(kafkaGoReader{flaw: "commit first"}), "an order is lost"},
		{"ignored error", shipsAll(kafkaGoReader{flaw: "ignore"}), "is lost.*ship-1/lost-request"},
		{"asynchronous", storesAll(kafkaGoWriter{flaw: "async"}, false), "an event is lost"},
		{"acks=0", storesAll(kafkaGoWriter{flaw: "no acks"}, false), "an event is lost"},
		{"only the reader has the dialer", shipsAll(kafkaGoReader{flaw: "audit"}), "bypassed.*Produce"},
	})
}

type kafkaGoReader struct {
	commitInterval time.Duration
	flaw           string
}

func (c kafkaGoReader) consume(p *kafkatest.Process, brokers []string, ship shipFunc) error {
	config := kafka.ReaderConfig{Brokers: brokers, GroupID: "shipping", Topic: "orders"}
	config.CommitInterval = c.commitInterval
	config.Dialer = &kafka.Dialer{DialFunc: p.DialContext}
	if c.flaw == "newest" {
		config.StartOffset = kafka.LastOffset
	}
	reader := kafka.NewReader(config)
	defer reader.Close()

	if c.flaw == "audit" {
		kafkaGoWriter{flaw: "no dialer"}.produce(p, brokers, []string{"started"})
	}
	fetch := reader.FetchMessage
	if c.flaw == "commit first" {
		fetch = reader.ReadMessage
	}

	for {
		m, err := fetch(p.Ctx)
		if err != nil {
			return err
		}
		if err := ship(p.Ctx, m.Value); err != nil && c.flaw != "ignore" {
			return err
		}
		if err := reader.CommitMessages(p.Ctx, m); err != nil {
			return err
		}
	}
}

type kafkaGoWriter struct {
	batchSize int
	flaw      string
}

func (w kafkaGoWriter) produce(p *kafkatest.Process, brokers, events []string) error {
	transport := &kafka.Transport{Dial: p.DialContext}
	if w.flaw == "no dialer" {
		transport.Dial = nil
	}
	defer transport.CloseIdleConnections()

	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: "events", Transport: transport}
	writer.BatchSize = w.batchSize
	writer.Async = w.flaw == "async"
	if w.flaw != "no acks" {
		writer.RequiredAcks = kafka.RequireAll
	}
	defer writer.Close()

	var messages []kafka.Message
	for _, event := range events {
		messages = append(messages, kafka.Message{Value: []byte(event)})
	}
	return writer.WriteMessages(p.Ctx, messages...)
}
