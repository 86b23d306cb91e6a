// Package trio runs three broker processes on a network that can be partitioned, for the finale of lesson 11.
// Like package lab, it panics on errors that a cell could not handle. For an experiment of your own, start with
// [logbook/engine/lab/stage].
//
// An experiment has the same outcome however slowly it runs, because no election depends on a timeout. The brokers use the
// manual controller, which runs on broker 1 and grants no leases, and [Cluster.Kill] tells it when the leader is dead.
package trio

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/client"
	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
)

const (
	controllerID     = 1
	runTimeout       = time.Minute
	isolationWarning = 10 * time.Second // how long a leader may be isolated before the experiment looks stuck
)

var errTimeout = fmt.Errorf("trio: the experiment did not finish in %v; an isolated broker blocks every commit until Kill or Heal: %w",
	runTimeout, context.DeadlineExceeded)

var brokerIDs = []int32{1, 2, 3}

// A Cluster is three "logbook serve" processes with one topic, which has one partition and three replicas. Broker 2
// is its first leader.
type Cluster struct {
	// Addresses are the brokers' Kafka listeners. Isolate does not affect them.
	Addresses []string

	ctx            context.Context
	name, topic    string
	network        network
	admin          *kgo.Client
	controller     *client.Client
	leader         int32
	warnings       io.Writer
	pendingWarning *time.Timer // runs while the leader is isolated
}

// Run starts a cluster in fresh scratch directories, creates the topic, calls experiment and kills the brokers. The
// experiment's context expires after a minute, and [context.Cause] then gives the likely reason.
func Run(name, topic string, experiment func(context.Context, *Cluster) error) error {
	c := &Cluster{name: name, topic: topic, leader: 2, warnings: os.Stderr}
	defer c.stop()
	c.start()
	ctx, cancel := context.WithTimeoutCause(context.Background(), runTimeout, errTimeout)
	defer cancel()
	c.ctx = ctx
	c.createTopic(ctx)
	return experiment(ctx, c)
}

func (c *Cluster) process(id int32) string { return lab.OneOf(c.name, int(id)) }

func (c *Cluster) start() {
	for _, id := range brokerIDs {
		var peers []string
		for _, peer := range brokerIDs {
			peers = append(peers, fmt.Sprintf("%d=%s", peer, c.network.addLink(id, peer)))
		}
		address := lab.StartBroker(c.process(id), "--broker-id", fmt.Sprint(id), "--peers", strings.Join(peers, ","),
			"--controller", "manual", "--health-every", "1s", "--unreachable-timeout", "5s", "--lag-timeout", "1h")
		c.network.addresses.Store(id, address)
		c.Addresses = append(c.Addresses, lab.KafkaBroker(c.process(id)))
	}
	c.admin = lab.Must(kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.RequestRetries(0), kgo.MetadataMinAge(10*time.Millisecond)))
	c.controller = lab.Must(client.New(client.Options{Brokers: []string{lab.Broker(c.process(controllerID))}}))
}

func (c *Cluster) stop() {
	c.cancelWarning()
	if c.admin != nil {
		c.admin.Close()
		c.controller.Close()
	}
	for _, id := range brokerIDs[:len(c.Addresses)] {
		lab.KillBroker(c.process(id)) // a graceful shutdown would wait to hand over leadership
	}
	lab.StopBrokers(c.name, len(brokerIDs))
	c.network.close()
}

// await polls check until it succeeds, and panics with its last error when ctx expires.
func (c *Cluster) await(ctx context.Context, goal string, check func() error) {
	for err := check(); err != nil; err = check() {
		select {
		case <-ctx.Done():
			panic(fmt.Sprintf("trio: timed out waiting for %s: %v; see broker.log in %s", goal, err, lab.Dir(c.process(1))))
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (c *Cluster) createTopic(ctx context.Context) {
	c.await(ctx, "the topic to be created", func() error {
		request := kmsg.NewPtrCreateTopicsRequest()
		request.Topics = []kmsg.CreateTopicsRequestTopic{{
			Topic: c.topic, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{c.leader, 3, controllerID}}},
		}}
		response, err := request.RequestWith(ctx, c.admin)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.Topics[0].ErrorCode); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		_, err = c.describe(ctx, c.admin) // "already exists" may refer to an earlier request that can still fail
		return err
	})
	c.AwaitFullISR(ctx)
}

func (c *Cluster) describe(ctx context.Context, broker kmsg.Requestor) (*kmsg.MetadataResponseTopicPartition, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &c.topic}}
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	if len(response.Topics) == 0 || len(response.Topics[0].Partitions) == 0 {
		return nil, fmt.Errorf("a broker does not know topic %q", c.topic)
	}
	return &response.Topics[0].Partitions[0], nil
}

// AwaitFullISR waits until every broker reports a leader and three in-sync replicas.
// Asking one would not be enough, since a broker that has just restarted has stale metadata.
func (c *Cluster) AwaitFullISR(ctx context.Context) {
	if id := c.network.isolated.Load(); id != 0 {
		c.warnf("broker %d is still isolated, and cannot rejoin the ISR until Heal", id)
	}
	c.await(ctx, "three in-sync replicas", func() error {
		for _, broker := range c.admin.SeedBrokers() {
			p, err := c.describe(ctx, broker)
			if err != nil {
				return err
			}
			if p.Leader < 1 || len(p.ISR) < len(brokerIDs) {
				return fmt.Errorf("a broker reports leader %d and ISR %v", p.Leader, p.ISR)
			}
		}
		return nil
	})
}

// Isolate drops all traffic between a broker and the other two. Clients still reach it. Isolating a follower
// blocks every commit, so Isolate warns of that. So does an isolated leader that is never killed; that warning comes after ten seconds.
func (c *Cluster) Isolate(id int32) {
	c.cancelWarning()
	c.network.isolated.Store(id)
	if id != c.leader {
		c.warnf("broker %d is a follower, and without a lag timeout it stays in the ISR: nothing is committed until Heal", id)
		return
	}
	c.pendingWarning = time.AfterFunc(isolationWarning, func() {
		c.warnf("broker %d is isolated but still leads, since no timeout starts an election here: nothing is committed until Kill or Heal", id)
	})
}

func (c *Cluster) cancelWarning() {
	if c.pendingWarning != nil {
		c.pendingWarning.Stop()
	}
}

func (c *Cluster) warnf(format string, args ...any) {
	fmt.Fprintf(c.warnings, "trio: "+format+"\n", args...)
}

// Heal ends the network partition.
func (c *Cluster) Heal() {
	c.cancelWarning()
	c.network.isolated.Store(0)
}

// Leader returns the partition's leader.
func (c *Cluster) Leader() int32 { return c.leader }

// Kill sends SIGKILL to a broker and waits for it to exit. If it was the leader, Kill has the controller elect another.
func (c *Cluster) Kill(id int32) {
	if id == controllerID {
		panic("trio: broker 1 runs this cluster's only controller, and must stay up; kill broker 2 or 3")
	}
	c.network.addresses.Delete(id)
	lab.KillBroker(c.process(id))
	if id != c.leader {
		return
	}
	c.cancelWarning()
	c.await(c.ctx, "a new leader", func() error {
		reply, err := c.controller.Failover(c.ctx, c.topic, 0)
		if err == nil {
			c.leader = int32(reply.New)
		}
		return err
	})
}

// Restart starts a killed broker on its old data directory and ports.
func (c *Cluster) Restart(id int32) {
	if _, running := c.network.addresses.Load(id); running {
		c.warnf("broker %d was not stopped with Kill, so no other leader has been elected", id)
	}
	c.network.addresses.Store(id, lab.RestartBroker(c.process(id)))
}

func (c *Cluster) readSegment(id int32) ([]byte, error) {
	return os.ReadFile(filepath.Join(lab.Dir(c.process(id)), "data", "topics", c.topic, "partition-000000", commitlog.SegmentName(0)+".log"))
}

// AwaitStored waits until a broker has written an uncompressed record with the given value to its segment file.
func (c *Cluster) AwaitStored(ctx context.Context, id int32, value string) {
	c.await(ctx, fmt.Sprintf("broker %d to store %s", id, value), func() error {
		data, err := c.readSegment(id)
		if err == nil && !bytes.Contains(data, []byte(value)) {
			return errors.New("it is not in the segment")
		}
		return err
	})
}

// Segment returns the complete batches in a broker's first segment file, without the preallocated zeros after them.
func (c *Cluster) Segment(id int32) []byte {
	data, end := lab.Must(c.readSegment(id)), 0
	for {
		batch, err := record.V2.Parse(data[end:])
		if err != nil {
			return data[:end]
		}
		end += len(batch.Bytes)
	}
}

// Sender starts a franz-go producer, which lasts until [Run] returns. The returned function
// produces one value at a time, and prints each acknowledgement.
func (c *Cluster) Sender(ctx context.Context, acks kgo.Acks) func(values ...string) {
	producer := lab.Must(kgo.NewClient(
		kgo.SeedBrokers(c.Addresses...),
		kgo.DefaultProduceTopic(c.topic),
		kgo.RequiredAcks(acks),
		kgo.DisableIdempotentWrite(),                      // idempotence would require acks=all
		kgo.MetadataMinAge(100*time.Millisecond),          // how soon it may ask again who leads
		kgo.ProducerBatchCompression(kgo.NoCompression()), // keep the segment readable
		kgo.AlwaysRetryEOF(),                              // even if a broker dies before its first response
	))
	context.AfterFunc(c.ctx, producer.Close)

	return func(values ...string) {
		for _, value := range values {
			sent, err := producer.ProduceSync(ctx, kgo.StringRecord(value)).First()
			lab.Check(context.Cause(ctx)) // explains a timeout
			lab.Check(err)

			if acks == kgo.NoAck() {
				fmt.Println(value, "is sent, and gets no response")
				continue
			}
			fmt.Println(value, "is acknowledged at offset", sent.Offset)
		}
	}
}

// ConsumeThrough reads the topic from the beginning until it has seen the value last.
func (c *Cluster) ConsumeThrough(ctx context.Context, last string) (values []string) {
	consumer := lab.Must(kgo.NewClient(
		kgo.SeedBrokers(c.Addresses...), kgo.ConsumeTopics(c.topic), kgo.DisableFetchSessions()))
	defer consumer.Close()

	for !slices.Contains(values, last) {
		if ctx.Err() != nil {
			panic(fmt.Sprint(last, " was never committed; the consumer has read ", values))
		}
		for _, r := range consumer.PollFetches(ctx).Records() {
			values = append(values, string(r.Value))
		}
	}
	return values
}
