package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"logbook/engine/client"
	"logbook/engine/record"
	"logbook/engine/stream"
)

const (
	helperClientID = "kafkatest-helper" // client.id of this package's helper methods; no faults are injected into their requests
	helperTimeout  = 30 * time.Second
)

// withClient runs an operation with a client of the cluster, and fails the test if it fails.
func (c *Cluster) withClient(what string, operation func(context.Context, *stream.Client) error) {
	c.t.Helper()
	c.requirePlaintext()
	ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
	defer cancel()
	log, err := c.dialClient()
	if err == nil {
		defer log.Close()
		err = operation(ctx, log.Client)
	}
	if err != nil {
		c.t.Fatalf("kafkatest: cannot %s: %v", what, err)
	}
}

func (c *Cluster) dialClient() (*client.Stream, error) {
	opt := client.Options{Name: helperClientID, Token: c.opt.Token, Dial: c.Dial}
	for _, b := range c.brokers {
		opt.Brokers = append(opt.Brokers, b.peer)
	}
	return client.Dial(opt)
}

// CreateTopic creates a topic with up to three replicas, and returns when its leaders serve it. settings may be nil.
func (c *Cluster) CreateTopic(name string, partitions int, settings map[string]string) {
	c.t.Helper()
	c.withClient("create topic "+name, func(ctx context.Context, log *stream.Client) error {
		t, err := log.Create(ctx, stream.Topic{Name: name, Partitions: partitions, Settings: settings})
		for p := 0; err == nil && p < partitions; p++ {
			_, _, err = t.Offsets(ctx, p)
		}
		for err == nil && c.isPropagating(name) {
			time.Sleep(time.Millisecond)
			err = ctx.Err()
		}
		return err
	})
}

// isPropagating reports whether a new topic is still missing from the metadata of a running broker, which would tell
// clients that it does not exist. It returns false during a network partition, so that callers do not wait for an
// isolated broker.
func (c *Cluster) isPropagating(topic string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.net.Partitioned() {
		return false
	}
	for _, b := range c.brokers {
		if b.server != nil && b.server.Service().Image().Topic(topic) == nil {
			return true
		}
	}
	return false
}

// Produce writes one record without a key for each value, distributed round-robin.
func (c *Cluster) Produce(topic string, values ...string) {
	c.t.Helper()
	records := make([]record.Record, len(values))
	for i, value := range values {
		records[i].Value = []byte(value)
	}
	c.ProduceRecords(topic, records...)
}

// ProduceRecords writes records, each to the partition of its key, and returns when they are acknowledged.
func (c *Cluster) ProduceRecords(topic string, records ...record.Record) {
	c.t.Helper()
	if c.run != nil {
		c.run.inputs.Add(int64(len(records)))
	}

	c.withClient("write to topic "+topic, func(ctx context.Context, log *stream.Client) error {
		p, err := log.Producer(ctx, topic, stream.ProducerOptions{})
		if err != nil {
			return err
		}
		for _, r := range records {
			if _, err := p.SendAsync(ctx, r); err != nil {
				return err
			}
			if c.run != nil && c.run.trace.planned.severalPolls {
				if err := p.Flush(ctx); err != nil {
					return err
				}
			}
		}
		return p.Flush(ctx)
	})
}

// Records returns a topic's committed records, by partition and offset. It waits for open transactions to end, so that
// it misses nothing that was acknowledged, and fails the test if that takes more than 30 seconds.
func (c *Cluster) Records(topic string) []stream.Delivered {
	c.t.Helper()
	var records []stream.Delivered
	c.withClient("read topic "+topic, func(ctx context.Context, log *stream.Client) error {
		t, err := log.Topic(ctx, topic)
		if err != nil {
			return err
		}
		reading, stop := context.WithCancel(ctx)
		defer stop()
		for r, err := range t.Follow(reading, stop) {
			if err != nil {
				return err
			}
			records = append(records, r)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("cannot read to the end of the topic, because a transaction is still open, or a partition has no leader: %w", ctx.Err())
		}
		return nil
	})
	slices.SortStableFunc(records, func(a, b stream.Delivered) int { return a.Partition - b.Partition })
	return records
}

// Values returns the values of a topic's committed records, ordered by partition and offset. It waits for open
// transactions to end, as Records does.
func (c *Cluster) Values(topic string) []string {
	c.t.Helper()
	var values []string
	for _, r := range c.Records(topic) {
		values = append(values, string(r.Value))
	}
	return values
}

// clientOpts returns the brokers' addresses and the credentials that they require.
func (c *Cluster) clientOpts() []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...)}
	if c.opt.Token != "" {
		opts = append(opts, kgo.SASL(plain.Auth{User: helperClientID, Pass: c.opt.Token}.AsMechanism()))
	}
	return opts
}

// kafkaClient returns a Kafka client whose requests are exempt from fault injection.
func (c *Cluster) kafkaClient(more ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	c.requirePlaintext()
	admin, err := kgo.NewClient(slices.Concat(c.clientOpts(), more, []kgo.Opt{kgo.ClientID(helperClientID), kgo.Dialer(c.Dial), kgo.AlwaysRetryEOF()})...)
	if err != nil {
		c.t.Fatal(err)
	}
	return admin
}

// Members returns the member ids of a group of Kafka clients, sorted. A group that does not exist has none.
func (c *Cluster) Members(group string) (ids []string) {
	c.t.Helper()
	admin := kadm.NewClient(c.kafkaClient())
	defer admin.Close()
	ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
	defer cancel()
	classic, classicErr := admin.DescribeGroups(ctx, group)
	modern, modernErr := admin.DescribeConsumerGroups(ctx, group)
	for _, err := range []error{classicErr, modernErr, classic[group].Err, modern[group].Err} {
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			c.t.Fatalf("kafkatest: cannot describe group %q: %v", group, err)
		}
	}
	for _, m := range classic[group].Members {
		ids = append(ids, m.MemberID)
	}
	for _, m := range modern[group].Members {
		ids = append(ids, m.MemberID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Evict removes members from a consumer group as if their sessions had expired. If no ids are given, it removes all
// members. A member finds out with its next heartbeat or commit.
func (c *Cluster) Evict(group string, memberIDs ...string) {
	c.t.Helper()
	if len(memberIDs) == 0 {
		if memberIDs = c.Members(group); len(memberIDs) == 0 {
			c.t.Fatalf("kafkatest: group %q has no member to evict", group)
		}
	}
	admin := c.kafkaClient()
	defer admin.Close()
	for _, id := range memberIDs {
		if err := removeMember(admin, group, id); err != nil {
			c.t.Fatalf("kafkatest: cannot evict member %q of group %q: %v", id, group, err)
		}
	}
}

// removeMember removes a member from its group. It tries LeaveGroup first, and then a ConsumerGroupHeartbeat (KIP-848)
// with member epoch -1.
func removeMember(admin *kgo.Client, group, id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), helperTimeout)
	defer cancel()
	leave := &kmsg.LeaveGroupRequest{Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: id}}}
	left, err := leave.RequestWith(ctx, admin)
	if err != nil || left.ErrorCode == 0 && len(left.Members) == 1 && left.Members[0].ErrorCode == 0 {
		return err
	}
	heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID, heartbeat.MemberEpoch = group, id, -1
	response, err := heartbeat.RequestWith(ctx, admin)
	if err != nil {
		return err
	}
	// GROUP_ID_NOT_FOUND means that no KIP-848 group has this name. Report the member as unknown, as LeaveGroup did.
	if response.ErrorCode == kerr.GroupIDNotFound.Code {
		return kerr.UnknownMemberID
	}
	return kerr.ErrorForCode(response.ErrorCode)
}
