package clienttest

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"logbook/engine/kafkatest"
)

func TestSarama(t *testing.T) {
	early := saramaConsumer{flaw: "mark first"}
	runCases(t, []sweepCase{
		{"autocommit", shipsAll(saramaConsumer{}), ""},
		{"manual commits", shipsAll(saramaConsumer{manual: true}), ""},
		{"idempotent", storesAll(saramaProducer{}, true), ""},
		{"transactional", storesAll(saramaProducer{transactional: true}, true), ""},
		{"relay", forwardsAll(saramaConsumer{}, saramaProducer{}), ""},

		{"early relay", forwardsAll(early, saramaProducer{}), lostWrite},
		{"newest offset", shipsAll(saramaConsumer{flaw: "newest"}), "at the end of orders/0"},
		{"marking first", shipsAll(saramaConsumer{flaw: "mark first"}), "is lost.*ship-1/crash-before"},
		{"marking anyway", shipsAll(saramaConsumer{flaw: "mark anyway"}), "is lost.*ship-1/sigterm"},
		{"no retry", shipsAll(saramaConsumer{flaw: "no retry"}), "is lost.*ship-1/lost-request"},
		{"workers", shipsAll(saramaConsumer{flaw: "workers"}), "is lost.*fault: (several-polls/)?ship-"},
		{"no commit", shipsAll(saramaConsumer{manual: true, flaw: "no commit"}), "no committed offset"},
		{"not idempotent", storesAll(saramaProducer{flaw: "plain"}, true), "repeated.*lost-response"},
		{"no dialer", storesAll(saramaProducer{flaw: "no dialer"}, true), "bypassed.*Produce"},
	})
}

func newSaramaConfig(p *kafkatest.Process) *sarama.Config {
	config := sarama.NewConfig()
	config.Net.Proxy.Enable, config.Net.Proxy.Dialer = true, p
	return config
}

type saramaConsumer struct {
	manual bool
	flaw   string
	ship   shipFunc
}

func (c saramaConsumer) consume(p *kafkatest.Process, brokers []string, ship shipFunc) error {
	config := newSaramaConfig(p)
	if c.flaw != "newest" {
		config.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	config.Consumer.Offsets.AutoCommit.Enable = !c.manual
	group, err := sarama.NewConsumerGroup(brokers, "shipping", config)
	if err != nil {
		return err
	}
	defer group.Close()

	c.ship = ship
	for p.Ctx.Err() == nil {
		if err := group.Consume(p.Ctx, []string{"orders"}, c); err != nil {
			return err
		}
	}
	return nil
}

type session = sarama.ConsumerGroupSession

func (saramaConsumer) Setup(session) error   { return nil }
func (saramaConsumer) Cleanup(session) error { return nil }

func (c saramaConsumer) ConsumeClaim(s session, claim sarama.ConsumerGroupClaim) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	for m := range claim.Messages() {
		if c.flaw == "workers" {
			workers.Go(func() { c.handle(s, m) })
		} else if err := c.handle(s, m); err != nil {
			return err
		}
	}
	return nil
}

func (c saramaConsumer) handle(s session, m *sarama.ConsumerMessage) error {
	if c.flaw == "mark first" {
		s.MarkMessage(m, "")
	}

	ctx := s.Context()
	for c.ship(ctx, m.Value) != nil && c.flaw != "no retry" && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	if ctx.Err() != nil && c.flaw != "mark anyway" {
		return ctx.Err()
	}

	s.MarkMessage(m, "")
	if c.manual && c.flaw != "no commit" {
		s.Commit()
	}
	return nil
}

type saramaProducer struct {
	transactional bool
	flaw          string
}

func (w saramaProducer) produce(p *kafkatest.Process, brokers, events []string) error {
	config := newSaramaConfig(p)
	config.Net.Proxy.Enable = w.flaw != "no dialer"
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = w.flaw != "plain"
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewRoundRobinPartitioner
	config.Producer.Return.Successes = true
	if w.transactional {
		config.Producer.Transaction.ID = "events"
	}
	client, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return err
	}
	defer client.Close()

	send := func() error {
		for _, event := range events {
			m := &sarama.ProducerMessage{Topic: "events", Value: sarama.StringEncoder(event)}
			if _, _, err := client.SendMessage(m); err != nil {
				return err
			}
		}
		return nil
	}
	if !w.transactional {
		return send()
	}

	if err := client.BeginTxn(); err != nil {
		return err
	}
	if err := send(); err != nil {
		return errors.Join(err, client.AbortTxn())
	}
	return client.CommitTxn()
}
