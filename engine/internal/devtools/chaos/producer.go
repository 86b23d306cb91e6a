package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"logbook/engine/client"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// logbookProducer writes consecutive numbers with Logbook's own producer. It is idempotent, even with brokers of earlier
// releases.
type logbookProducer struct {
	client *client.Client
	log    *stream.Client
	stop   context.CancelFunc
	task   sync.WaitGroup

	sent    int
	longest time.Duration
	problem error
}

const numbersTopic = "numbers"

func startNativeProducer(ctx context.Context, t *cluster) (*logbookProducer, error) {
	c, err := client.New(client.Options{Brokers: t.addresses(0), Patience: recoveryTimeout})
	if err != nil {
		return nil, err
	}
	n := &logbookProducer{client: c, log: c.Stream()}
	if _, err := n.log.OpenTopic(ctx, numbersTopic, 1, nil); err != nil {
		return nil, err
	}
	p, err := n.log.Producer(ctx, numbersTopic, stream.ProducerOptions{Acks: stream.AcksQuorum})
	if err != nil {
		return nil, err
	}
	writing, stop := context.WithCancel(ctx)
	n.stop = stop
	n.task.Go(func() {
		for writing.Err() == nil && n.problem == nil {
			began := time.Now()
			_, n.problem = p.Send(ctx, record.Record{Value: fmt.Append(nil, n.sent)})
			if n.problem == nil {
				n.sent++
			}
			n.longest = max(n.longest, time.Since(began))
		}
		n.problem = errors.Join(n.problem, p.Close())
	})
	return n, nil
}

// verify stops the producer and checks that no number is missing, duplicated or out of order.
func (n *logbookProducer) verify(ctx context.Context) error {
	n.stop()
	n.task.Wait()
	defer n.client.Close()
	if n.problem != nil {
		return fmt.Errorf("%s: the producer got a fatal error: %w", numbersTopic, n.problem)
	}
	f, err := n.log.Topic(ctx, numbersTopic)
	if err != nil {
		return err
	}
	next := 0
	for r, err := range f.Records(ctx, 0, 0) {
		if err != nil {
			return err
		}
		if string(r.Value) != strconv.Itoa(next) {
			return fmt.Errorf("%s: got value %s, want %d: a record is lost, duplicated or out of order", numbersTopic, r.Value, next)
		}
		next++
	}
	fmt.Printf("%s: %d acknowledged, %d stored; slowest write %s\n", numbersTopic, n.sent, next, n.longest.Round(time.Millisecond))
	if next < n.sent {
		return fmt.Errorf("%s: %d records were acknowledged, but only %d are stored", numbersTopic, n.sent, next)
	}
	return nil
}
