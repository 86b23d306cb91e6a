package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// AnyPartition makes Produce choose the partition from the first record's key.
const AnyPartition = -1

// CreateTopic creates a topic. If a response is lost, the automatic retry can fail with TopicExists. The error then
// says that the first attempt may have created the topic.
//
// Brokers can be fenced for a moment after startup or a stall, which leaves a new partition without a leader.
// CreateTopic retries in that case, but fails immediately if all of a partition's brokers may be down.
//
// Errors: wire.TopicExists, BadRequest (invalid name, counts or partitioner), NoEligible (brokers are down),
// Unavailable (not enough brokers, or no controller), and those listed on the Client type.
func (c *Client) CreateTopic(ctx context.Context, t wire.CreateTopic) (wire.Topic, error) {
	lost, a := false, c.anyBroker()
	a.responseLost = &lost
	a.awaitsUnfencing = func(ctx context.Context) bool { return c.enoughBrokersRunning(ctx, t.Replication) }
	r, err := retry[wire.CreateTopicReply](ctx, c, a, "create_topic", t, 0)
	if we, ok := errors.AsType[*wire.Error](err); ok && lost && we.Code == wire.TopicExists {
		annotated := *we
		annotated.Message += "; an earlier attempt got no response and may have created it"
		err = &annotated
	}
	return r.Topic, err
}

// AlterTopic adds partitions to a topic or changes its settings.
//
// Errors: wire.UnknownTopic, BadRequest (fewer partitions, or an invalid setting),
// Unavailable, and those listed on the Client type.
func (c *Client) AlterTopic(ctx context.Context, q wire.AlterTopic) error {
	_, err := retry[wire.Empty](ctx, c, c.anyBroker(), "alter_topic", q, 0)
	c.invalidateTopic(q.Name)
	return err
}

// DeleteTopic deletes a topic and its records. If a retry after a lost response finds the topic gone, the call
// succeeds.
//
// Errors: wire.UnknownTopic, BadRequest (an internal topic), Unavailable, and those listed on the Client type.
func (c *Client) DeleteTopic(ctx context.Context, name string) error {
	lost, a := false, c.anyBroker()
	a.responseLost = &lost
	_, err := retry[wire.Empty](ctx, c, a, "delete_topic", wire.DeleteTopic{Name: name}, 0)
	if we, ok := errors.AsType[*wire.Error](err); ok && lost && we.Code == wire.UnknownTopic {
		err = nil
	}
	c.invalidateTopic(name)
	return err
}

// DeleteGroup deletes an empty group and its committed offsets.
//
// Errors: wire.BadRequest (there is no such group, or it has members), NotCoordinator,
// Unavailable, and those listed on the Client type.
func (c *Client) DeleteGroup(ctx context.Context, name string) error {
	_, err := retry[wire.Empty](ctx, c, c.coordinator(name), "delete_group", wire.DeleteGroup{Group: name}, 0)
	return err
}

// invalidateTopic drops a topic's cached metadata.
func (c *Client) invalidateTopic(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.topics, name)
}

// Produced identifies where a batch was stored.
type Produced struct {
	Topic     string
	Partition int
	Offset    int64 // offset of the first record
	Timestamp time.Time
}

// Produce stores records in a partition as one batch. It returns when acks is satisfied: "leader", "all", "quorum", or
// "" for the broker's default. With AnyPartition the first record's key selects the partition, by the topic's
// partitioner; records without a key are distributed round-robin.
//
// Errors: wire.UnknownTopic, UnknownPartition, BadRequest, TooLarge, Replication (stored on the leader, but not on all
// in-sync replicas), NotEnough, Damaged, NotLeader, Unavailable, and those listed on the Client type. Retries within the call
// store the batch once. If the call fails with Replication or NotEnough, or runs out of time, the batch may have been
// stored, and calling again may duplicate it.
func (c *Client) Produce(ctx context.Context, name string, partition int, acks string, records ...wire.Record) (Produced, error) {
	if partition == AnyPartition {
		var key []byte
		if len(records) > 0 {
			key = records[0].Key
		}
		var err error
		if partition, err = c.choosePartition(ctx, name, key); err != nil {
			return Produced{}, err
		}
	}
	out := make([]record.Record, len(records))
	for i, r := range records {
		out[i] = r.Record()
	}
	return c.produce(ctx, name, partition, acks, out)
}

// choosePartition returns the partition for key.
func (c *Client) choosePartition(ctx context.Context, name string, key []byte) (int, error) {
	t, err := c.lookupTopic(ctx, name)
	if err != nil {
		return 0, err
	}
	if key != nil {
		router, err := topic.PartitionerByName(t.Partitioner)
		if err != nil {
			return 0, err
		}
		return router.Partition(key, len(t.Partitions)), nil
	}
	return c.roundRobin.Take(name, len(t.Partitions)), nil
}

// Topic describes a topic, from metadata that is at most five seconds old.
//
// Errors: wire.UnknownTopic, and those listed on the Client type.
func (c *Client) Topic(ctx context.Context, name string) (wire.Topic, error) {
	t, err := c.lookupTopic(ctx, name)
	return cloneTopic(t), err
}

// lookupTopic is like Topic, but its result shares memory with the cache.
func (c *Client) lookupTopic(ctx context.Context, name string) (wire.Topic, error) {
	c.mu.Lock()
	t, ok := c.topics[name]
	c.mu.Unlock()
	if ok && time.Since(t.loaded) < metadataMaxAge {
		return t.Topic, nil
	}
	m, err := c.Metadata(ctx, name)
	if err != nil {
		return wire.Topic{}, err
	}
	return m.Topics[0], nil
}

// Fetch reads records from a partition, starting at offset. If none are available, it blocks for up to maxWait.
//
// Errors: wire.OutOfRange with the valid range, UnknownTopic, UnknownPartition, Damaged, NotLeader,
// Unavailable, and those listed on the Client type.
func (c *Client) Fetch(ctx context.Context, name string, partition int, offset int64, maxBytes int, maxWait time.Duration) (wire.FetchReply, error) {
	p := stream.Partition{Topic: name, ID: partition}
	r, records, err := c.fetch(ctx, stream.Fetch{Partition: p, Offset: offset, MaxBytes: maxBytes, MaxWait: maxWait})
	if err == nil {
		r.Records = make([]wire.Record, len(records))
		for i, rec := range records {
			r.Records[i] = wire.FromRecord(rec)
		}
	}
	return r, err
}

// Earliest returns the log start offset of a partition.
//
// Errors: wire.UnknownTopic, UnknownPartition, Damaged, NotLeader, Unavailable, and those listed on the Client type.
func (c *Client) Earliest(ctx context.Context, name string, partition int) (int64, error) {
	return c.listOffsets(ctx, wire.ListOffsets{Topic: name, Partition: partition, At: "earliest"})
}

// Latest returns the offset after the last readable record.
//
// Errors: wire.UnknownTopic, UnknownPartition, Damaged, NotLeader, Unavailable, and those listed on the Client type.
func (c *Client) Latest(ctx context.Context, name string, partition int) (int64, error) {
	return c.listOffsets(ctx, wire.ListOffsets{Topic: name, Partition: partition, At: "latest"})
}

func (c *Client) listOffsets(ctx context.Context, q wire.ListOffsets) (int64, error) {
	r, err := retry[wire.ListOffsetsReply](ctx, c, c.leader(q.Topic, q.Partition), "list_offsets", q, 0)
	return r.Offset, err
}

// DeleteRecords deletes a partition's records below an offset and returns the new log start offset. Records that have
// not reached every replica are kept.
//
// Errors: wire.BadRequest (an internal topic, or one with cleanup.policy=compact), UnknownTopic,
// UnknownPartition, Damaged, NotLeader, Unavailable, and those listed on the Client type.
func (c *Client) DeleteRecords(ctx context.Context, name string, partition int, below int64) (int64, error) {
	r, err := retry[wire.DeleteRecordsReply](ctx, c, c.leader(name, partition), "delete_records",
		wire.DeleteRecords{Topic: name, Partition: partition, Below: below}, 0)
	return r.LogStartOffset, err
}

// Status describes each replica of a partition. Details of unreachable replicas are omitted without an error.
//
// Errors: wire.UnknownTopic, UnknownPartition, and those listed on the Client type.
func (c *Client) Status(ctx context.Context, name string, partition int) (wire.StatusReply, error) {
	return retry[wire.StatusReply](ctx, c, c.anyBroker(), "status", wire.PartitionRequest{Topic: name, Partition: partition}, 5*time.Second)
}

// Cluster returns a summary of the cluster's state.
//
// Errors: only those listed on the Client type.
func (c *Client) Cluster(ctx context.Context) (wire.ClusterReply, error) {
	return retry[wire.ClusterReply](ctx, c, c.anyBroker(), "describe_cluster", wire.Empty{}, 0)
}

// Storage returns a broker's disk usage and replica sizes.
//
// Errors: wire.BadRequest (there is no such broker), and those listed on the Client type.
func (c *Client) Storage(ctx context.Context, id wire.BrokerID) (wire.BrokerStorage, error) {
	r, err := retry[wire.ClusterReply](ctx, c, c.broker(id), "describe_cluster", wire.DescribeCluster{Storage: true}, 0)
	if err != nil {
		return wire.BrokerStorage{}, err
	}
	if r.Storage == nil {
		return wire.BrokerStorage{}, &wire.Error{
			Code: wire.BadRequest, Message: fmt.Sprintf("broker %d did not describe its storage", id),
		}
	}
	return *r.Storage, nil
}

// Reassign starts moving a partition to the given brokers, preferred leader first. If no brokers are given, it
// cancels the reassignment in progress. Call Client.Cluster to check on progress.
//
// Errors: wire.BadRequest (invalid brokers, or no reassignment to cancel), UnknownTopic,
// UnknownPartition, Unavailable, and those listed on the Client type.
func (c *Client) Reassign(ctx context.Context, name string, partition int, to ...wire.BrokerID) error {
	_, err := retry[wire.Empty](ctx, c, c.anyBroker(), "reassign", wire.Reassign{Topic: name, Partition: partition, Replicas: to}, 30*time.Second)
	return err
}

// ChangeMember changes cluster membership. The change is "add" (a broker at address), "give_vote" or "take_vote"
// (promote or demote a voter of the controller quorum), or "remove" (a broker that hosts no replicas).
//
// Errors: wire.BadRequest (an invalid change), Unavailable, and those listed on the Client type.
func (c *Client) ChangeMember(ctx context.Context, id wire.BrokerID, change, address string) error {
	_, err := retry[wire.Empty](ctx, c, c.anyBroker(), "change_member", wire.ChangeMember{Broker: id, Change: change, Address: address}, 30*time.Second)
	return err
}

// Users lists the users that have a password.
func (c *Client) Users(ctx context.Context) ([]wire.User, error) {
	r, err := retry[wire.ListUsersReply](ctx, c, c.anyBroker(), "list_users", wire.Empty{}, 0)
	return r.Users, err
}

// SetPassword sets a user's password, creating the user if needed. The user's open connections end.
//
// Errors: wire.BadRequest, Unavailable, and those listed on the Client type.
func (c *Client) SetPassword(ctx context.Context, q wire.SetPassword) error {
	_, err := retry[wire.Empty](ctx, c, c.anyBroker(), "set_password", q, 30*time.Second)
	return err
}

// DeleteUser deletes a user's credentials. The user's open connections end.
//
// Errors: wire.BadRequest (there is no such user), Unavailable, and those listed on the Client type.
func (c *Client) DeleteUser(ctx context.Context, name string) error {
	_, err := retry[wire.Empty](ctx, c, c.anyBroker(), "delete_user", wire.DeleteUser{Name: name}, 30*time.Second)
	return err
}

// Rules lists the ACLs.
//
// Errors: only those listed on the Client type.
func (c *Client) Rules(ctx context.Context) ([]wire.Rule, error) {
	r, err := retry[wire.ListRulesReply](ctx, c, c.anyBroker(), "list_rules", wire.Empty{}, 0)
	return r.Rules, err
}

// ChangeRules adds and removes ACLs.
//
// Errors: wire.BadRequest, Unavailable, and those listed on the Client type.
func (c *Client) ChangeRules(ctx context.Context, q wire.ChangeRules) error {
	_, err := retry[wire.Empty](ctx, c, c.anyBroker(), "change_rules", q, 30*time.Second)
	return err
}

// Quotas lists the Kafka client quotas.
//
// Errors: only those listed on the Client type.
func (c *Client) Quotas(ctx context.Context) ([]wire.Quota, error) {
	r, err := retry[wire.ListQuotasReply](ctx, c, c.anyBroker(), "list_quotas", wire.Empty{}, 0)
	return r.Quotas, err
}

// SetQuota sets a Kafka client quota.
//
// Errors: wire.BadRequest, Unavailable, and those listed on the Client type.
func (c *Client) SetQuota(ctx context.Context, q wire.Quota) error {
	_, err := retry[wire.Empty](ctx, c, c.anyBroker(), "set_quota", q, 30*time.Second)
	return err
}

// Failover elects a new leader for a partition whose leader is down. It is for clusters configured for manual
// failover.
//
// Errors: wire.LeaderAvailable (the leader is up), NoEligible (no replica can lead), BadRequest (failover is automatic
// in this cluster), UnknownTopic, UnknownPartition, Unavailable, and those listed on the Client type.
func (c *Client) Failover(ctx context.Context, name string, partition int) (wire.FailoverReply, error) {
	return retry[wire.FailoverReply](ctx, c, c.anyBroker(), "failover", wire.PartitionRequest{Topic: name, Partition: partition}, 30*time.Second)
}

// CatchUp makes a follower verify its log against the leader's and fetch the missing records.
//
// Errors: wire.Diverged, BadRequest (the broker leads the partition or has no replica of
// it), Damaged, UnknownTopic, UnknownPartition, Unavailable, and those listed on the Client type.
func (c *Client) CatchUp(ctx context.Context, id wire.BrokerID, name string, partition int) error {
	_, err := retry[wire.Empty](ctx, c, c.broker(id), "catch_up", wire.PartitionRequest{Topic: name, Partition: partition}, time.Hour)
	return err
}

// Recover makes a follower truncate any divergent records, catch up with the leader and rejoin the ISR.
// It does not truncate a follower that is in sync.
//
// It returns the same errors as Client.CatchUp.
func (c *Client) Recover(ctx context.Context, id wire.BrokerID, name string, partition int) error {
	_, err := retry[wire.Empty](ctx, c, c.broker(id), "recover", wire.PartitionRequest{Topic: name, Partition: partition}, time.Hour)
	return err
}

// Groups lists the groups of all live brokers.
//
// Errors: only those listed on the Client type.
func (c *Client) Groups(ctx context.Context) ([]string, error) {
	all, err := c.listGroups(ctx)
	return all.Groups, err
}

// listGroups merges the brokers' lists of groups. A copy must not miss the groups of a coordinator that has just failed,
// so it asks the leader of each internal partition, and waits for the failover.
func (c *Client) listGroups(ctx context.Context) (wire.ListGroupsReply, error) {
	m, err := c.Metadata(ctx)
	if err != nil {
		return wire.ListGroupsReply{}, err
	}
	var coordinators []destination
	for _, t := range m.Topics {
		if t.Internal && stream.IsCopying(ctx) {
			for id := range t.Partitions {
				coordinators = append(coordinators, c.leader(t.Name, id))
			}
		}
	}
	if coordinators == nil {
		for _, b := range m.Brokers {
			if b.Alive {
				coordinators = append(coordinators, c.broker(b.ID))
			}
		}
	}
	all, seen := wire.ListGroupsReply{Groups: []string{}}, map[string]bool{}
	for _, to := range coordinators {
		r, err := retry[wire.ListGroupsReply](ctx, c, to, "list_groups", wire.Empty{}, 0)
		if err != nil {
			return wire.ListGroupsReply{}, err
		}
		for _, name := range r.Groups {
			if !seen[name] {
				all.Groups, seen[name] = append(all.Groups, name), true
			}
		}
		all.ShareGroups = append(all.ShareGroups, r.ShareGroups...)
	}
	all.ShareGroups = slices.Compact(slices.Sorted(slices.Values(all.ShareGroups)))
	return all, nil
}

// Group describes a group: members, partitions, committed offsets and lag.
//
// Errors: wire.BadRequest (no such group), NotCoordinator, Unavailable, and those listed on the Client type.
func (c *Client) Group(ctx context.Context, name string) (wire.DescribeGroupReply, error) {
	return retry[wire.DescribeGroupReply](ctx, c, c.coordinator(name), "describe_group", wire.DescribeGroup{Group: name}, 5*time.Second)
}

// Committed returns a group's committed offsets for the given partitions, or for all partitions if none are given.
//
// It returns the same errors as Client.Group.
func (c *Client) Committed(ctx context.Context, group string, partitions ...wire.TopicPartition) ([]wire.CommitOffset, error) {
	r, err := retry[wire.FetchOffsetsReply](ctx, c, c.coordinator(group), "fetch_offsets", wire.FetchOffsets{Group: group, Partitions: partitions}, 0)
	return r.Offsets, err
}

// ResetOffsets sets the committed offsets of a group that has no members.
//
// Errors: any error of Client.Group; wire.BadRequest (the group has members, or an offset is beyond the log end offset),
// UnknownTopic, UnknownPartition.
func (c *Client) ResetOffsets(ctx context.Context, group string, offsets ...wire.CommitOffset) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	_, err := retry[wire.Empty](ctx, c, c.coordinator(group), "commit_offsets", wire.CommitOffsets{Group: group, Offsets: offsets, Reset: true}, 0)
	return err
}
