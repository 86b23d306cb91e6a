package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/audit"
	"logbook/engine/internal/defaults"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// handleMetadata serves Metadata. An empty topic list means all topics in v0. Clients can opt out of auto-creation from
// v4, request authorized operations from v8 (KIP-430), and use topic IDs from v10 (KIP-516).
func (c *conn) handleMetadata(q *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	r := q.ResponseKind().(*kmsg.MetadataResponse)
	alive := map[service.BrokerID]bool{}
	for _, b := range c.advertisedBrokers() {
		host, port, ok := c.endpoint(b.ID)
		if !ok {
			continue
		}
		alive[b.ID] = b.Alive
		rb := kmsg.NewMetadataResponseBroker()
		rb.NodeID, rb.Host, rb.Port, rb.Rack = int32(b.ID), host, port, brokerRack(b)
		r.Brokers = append(r.Brokers, rb)
	}
	r.ClusterID, r.ControllerID = c.clusterID(), c.f.controllerID()
	if q.IncludeClusterAuthorizedOperations {
		r.AuthorizedOperations = c.authorizedOperations(metadata.ClusterResource, metadata.ClusterName)
	}
	withPartitioner := false
	q.UnknownTags.Each(func(tag uint32, _ []byte) {
		withPartitioner = withPartitioner || tag == defaults.PartitionerTag
	})
	add := func(t *metadata.Topic) {
		rt := c.describeTopic(t, alive)
		if withPartitioner {
			rt.UnknownTags.Set(defaults.PartitionerTag, []byte(t.Partitioner))
		}
		if q.IncludeTopicAuthorizedOperations {
			rt.AuthorizedOperations = c.authorizedOperations(metadata.TopicResource, externalName(t.Name))
		}
		r.Topics = append(r.Topics, rt)
	}
	image := c.f.svc.Image()
	if q.Topics == nil || q.Version == 0 && len(q.Topics) == 0 {
		for _, name := range image.Topics() {
			if c.isAllowed(metadata.Describe, metadata.TopicResource, externalName(name)) {
				add(image.Topic(name))
			}
		}
		return r
	}
	named := map[string]bool{}
	for _, t := range q.Topics {
		// A topic ID takes precedence over the topic name, because the name may now belong to a recreated topic.
		if t.TopicID != [16]byte{} {
			t.Topic = nil
		}
		if t.Topic != nil && named[*t.Topic] {
			continue // the request lists this topic twice
		}
		named[orEmpty(t.Topic)] = true
		var found *metadata.Topic
		var code int16
		switch {
		case t.Topic != nil && c.authorizeTopic(metadata.Describe, *t.Topic) != 0:
			code = kerr.TopicAuthorizationFailed.Code
		case t.Topic != nil:
			if found = c.lookupTopic(*t.Topic); found == nil {
				found, code = c.autoCreate(*t.Topic, c.f.cfg.AutoCreate && (q.Version < 4 || q.AllowAutoTopicCreation))
			}
		default:
			found, code = image.TopicByID(topic.ID(t.TopicID)), kerr.UnknownTopicID.Code
		}
		if t.Topic == nil && found != nil && c.authorizeTopic(metadata.Describe, externalName(found.Name)) != 0 {
			found = nil // hide the topic's name from an unauthorized client
		}
		if found != nil {
			add(found)
			continue
		}
		rt := kmsg.NewMetadataResponseTopic()
		rt.Topic, rt.TopicID, rt.ErrorCode = t.Topic, t.TopicID, code
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// autoCreate starts creating a missing topic, if allowed, and returns the error code to report for it. As in Kafka, the
// topic is created in the background while the client retries.
func (c *conn) autoCreate(name string, may bool) (*metadata.Topic, int16) {
	if err := topic.CheckName("topic", name); err != nil {
		return nil, kerr.InvalidTopicException.Code
	}
	if !may || service.IsInternal(name) {
		return nil, kerr.UnknownTopicOrPartition.Code
	}
	if code := c.authorizeCreate(name); code != 0 {
		return nil, code
	}
	// Copy the client's identity now, because the callback can run after this request has returned.
	caller := audit.Caller(c.caller)
	c.f.svc.AutoCreateTopic(name, c.f.cfg.Partitions, func(err error) {
		if err == nil {
			c.f.audit.Changed(caller, "auto_create_topic", name, nil)
		}
	})
	return nil, kerr.LeaderNotAvailable.Code
}

// isLeaderReady reports whether the partition's leader, given by id, can serve requests yet. A broker can check only
// itself, so it assumes that other leaders are ready.
func (c *conn) isLeaderReady(id replica.BrokerID, p service.Partition) bool {
	if id != c.f.svc.ID() {
		return true
	}
	_, err := c.f.svc.PartitionState(p)
	return err == nil
}

func (c *conn) describeTopic(t *metadata.Topic, alive map[service.BrokerID]bool) kmsg.MetadataResponseTopic {
	rt := kmsg.NewMetadataResponseTopic()
	rt.Topic, rt.TopicID, rt.IsInternal = new(externalName(t.Name)), t.ID, service.IsInternal(t.Name)
	for i, a := range t.Partitions {
		rp := kmsg.NewMetadataResponseTopicPartition()
		rp.Partition, rp.Leader, rp.LeaderEpoch, rp.Replicas, rp.ISR = int32(i), int32(a.Leader), a.LeaderEpoch, toNodeIDs(a.Replicas), toNodeIDs(a.ISR)
		if a.Leader == replica.None || !alive[a.Leader] || !c.isLeaderReady(a.Leader, service.Partition{Topic: t.Name, ID: i}) {
			rp.Leader, rp.ErrorCode = -1, kerr.LeaderNotAvailable.Code
		}
		for _, id := range a.Replicas {
			if !alive[id] {
				rp.OfflineReplicas = append(rp.OfflineReplicas, int32(id))
			}
		}
		rt.Partitions = append(rt.Partitions, rp)
	}
	return rt
}
