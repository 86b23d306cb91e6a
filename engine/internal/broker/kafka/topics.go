package kafka

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// adminErrorCode returns the Kafka error code for a failed request to the controller.
func adminErrorCode(err error) int16 {
	n := errorCode(err)
	switch {
	case n == kerr.NotCoordinator.Code:
		return kerr.NotController.Code
	case fault.Is[*controller.BrokerError](err):
		return kerr.InvalidReplicationFactor.Code
	}
	return n
}

// handleCreateTopics serves CreateTopics. A partition count or replication factor of -1 selects the default (KIP-464).
// v5 returns the configs (KIP-525) and v7 the topic ID (KIP-516).
func (c *conn) handleCreateTopics(q *kmsg.CreateTopicsRequest) *kmsg.CreateTopicsResponse {
	r := q.ResponseKind().(*kmsg.CreateTopicsResponse)
	seen := countByName(q.Topics, func(t kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	var batch adminBatch
	for _, t := range q.Topics {
		var result createResult
		switch seen[t.Topic] {
		case 0:
			continue // this topic was already rejected for appearing twice in the request
		case 1:
			result = c.startCreateTopic(t, q.ValidateOnly)
		default:
			seen[t.Topic] = 0
			result = func() (*metadata.Topic, int16, error) {
				return nil, kerr.InvalidRequest.Code, errors.New(duplicateTopicMessage)
			}
		}

		batch.addFunc(func() {
			created, code, err := result()
			if created != nil && !q.ValidateOnly {
				r.ThrottleMillis = max(r.ThrottleMillis, c.chargeQuota(metadata.ControllerMutationRate, float64(len(created.Partitions))))
			}
			rt := c.describeCreated(created)
			rt.Topic, rt.ErrorCode, rt.ErrorMessage = t.Topic, code, errorMessage(err)
			r.Topics = append(r.Topics, rt)
		})
	}
	batch.finish()
	return r
}

// createResult is an adminResult that also returns the new topic.
type createResult func() (*metadata.Topic, int16, error)

// describeCreated returns a new topic's entry in the response. created is nil if it was refused.
func (c *conn) describeCreated(created *metadata.Topic) kmsg.CreateTopicsResponseTopic {
	rt := kmsg.NewCreateTopicsResponseTopic()
	rt.NumPartitions, rt.ReplicationFactor, rt.Configs = -1, -1, []kmsg.CreateTopicsResponseTopicConfig{}
	if created == nil {
		return rt
	}

	rt.TopicID, rt.NumPartitions, rt.ReplicationFactor = created.ID, int32(len(created.Partitions)), int16(created.Replication)
	for _, s := range c.topicConfigs(created) {
		rc := kmsg.NewCreateTopicsResponseTopicConfig()
		rc.Name, rc.Value, rc.Source = s.name, s.synonyms[0].value, int8(s.synonyms[0].source)
		rt.Configs = append(rt.Configs, rc)
	}
	return rt
}

// authorizeCreate requires the Create permission on the cluster or the topic, and returns 0 or an error code.
func (c *conn) authorizeCreate(name string) int16 {
	if c.isAllowedOnCluster(metadata.Create) {
		return 0
	}
	return c.authorizeTopic(metadata.Create, name)
}

// startCreateTopic starts creating a topic and returns a function that waits for the result.
func (c *conn) startCreateTopic(t kmsg.CreateTopicsRequestTopic, validateOnly bool) createResult {
	spec, code, err := c.parseTopicSpec(t)
	var validated *metadata.Topic
	if err == nil && validateOnly {
		spec.Partitioner = topic.Murmur2.Name()
		if err = c.f.svc.CheckTopic(spec); err == nil {
			validated = &metadata.Topic{
				Name: spec.Name, Settings: spec.Settings.Canonical(), Typed: spec.Settings.Typed(),
				Partitions: make([]replica.Assignment, spec.Partitions), Replication: spec.Replication,
			}
			validated.ActiveFlushSettings = metadata.ActiveFlushSettings(nil, validated.Settings, nil)
			if validated.Replication == 0 {
				validated.Replication = c.f.svc.DefaultReplication()
			}
		}
		code = adminErrorCode(err)
	}
	if err != nil || validateOnly {
		return func() (*metadata.Topic, int16, error) { return validated, code, err }
	}
	created := make(chan outcome[*metadata.Topic], 1)
	c.f.svc.CreateTopic(spec, func(t *metadata.Topic, err error) { created <- outcome[*metadata.Topic]{t, err} })
	return func() (*metadata.Topic, int16, error) {
		o := <-created
		c.logChange("create_topic", details{"name": spec.Name, "partitions": spec.Partitions, "replication": spec.Replication, "settings": spec.Settings}, o.err)
		return o.value, adminErrorCode(o.err), o.err
	}
}

// parseTopicSpec authorizes and validates one entry of a CreateTopics request.
func (c *conn) parseTopicSpec(t kmsg.CreateTopicsRequestTopic) (spec controller.TopicSpec, code int16, err error) {
	if code := c.authorizeCreate(t.Topic); code != 0 {
		return spec, code, kerr.ErrorForCode(code)
	}
	spec = controller.TopicSpec{Name: t.Topic, Partitions: int(t.NumPartitions), Replication: int(t.ReplicationFactor), Settings: topic.Settings{}}
	if n := len(t.ReplicaAssignment); n > 0 {
		if t.NumPartitions != -1 || t.ReplicationFactor != -1 {
			return spec, kerr.InvalidRequest.Code, errors.New("with a manual assignment the number of partitions and the replication factor must be -1")
		}
		if spec.Replicas, err = c.parseAssignment(t.ReplicaAssignment); err != nil {
			return spec, kerr.InvalidReplicaAssignment.Code, err
		}
		spec.Partitions, spec.Replication = len(spec.Replicas), len(spec.Replicas[0])
	} else {
		switch {
		case t.NumPartitions == -1:
			spec.Partitions = c.f.cfg.Partitions
		case t.NumPartitions < 1:
			return spec, kerr.InvalidPartitions.Code, fmt.Errorf("invalid partition count %d; it must be at least 1, or -1 for the broker's default", t.NumPartitions)
		}
		switch {
		case t.ReplicationFactor == -1:
			spec.Replication = 0
		case t.ReplicationFactor < 1 || int(t.ReplicationFactor) > len(c.f.svc.Brokers()):
			return spec, kerr.InvalidReplicationFactor.Code,
				fmt.Errorf("invalid replication factor %d; it must be from 1 to the number of brokers (%d), or -1 for the default",
					t.ReplicationFactor, len(c.f.svc.Brokers()))
		}
	}
	for _, x := range t.Configs {
		if x.Value == nil {
			return spec, kerr.InvalidConfig.Code, fmt.Errorf("cannot create topic %q: the setting %q has no value", t.Topic, x.Name)
		}
		spec.Settings[x.Name] = *x.Value
	}
	if c.lookupTopic(t.Topic) != nil {
		err := &topic.ExistsError{Name: t.Topic}
		return spec, kerr.TopicAlreadyExists.Code, err
	}
	if service.IsInternal(t.Topic) {
		return spec, kerr.InvalidTopicException.Code, fmt.Errorf("topic name %q is reserved for an internal topic", t.Topic)
	}
	return spec, 0, nil
}

// parseAssignment validates a manual replica assignment.
func (c *conn) parseAssignment(all []kmsg.CreateTopicsRequestTopicReplicaAssignment) (controller.Replicas, error) {
	if len(all) == 0 {
		return nil, nil // no manual assignment: the controller places the replicas
	}
	brokers := map[int32]bool{}
	for _, b := range c.f.svc.Brokers() {
		brokers[int32(b.ID)] = true
	}
	for _, a := range all {
		if len(a.Replicas) != len(all[0].Replicas) || len(a.Replicas) == 0 {
			return nil, fmt.Errorf("partition %d has %d replicas; every partition must have the same number of replicas, and at least one", a.Partition, len(a.Replicas))
		}
		once := map[int32]bool{}
		for _, id := range a.Replicas {
			if !brokers[id] || once[id] {
				return nil, fmt.Errorf("the assignment of partition %d contains unknown or duplicate broker %d", a.Partition, id)
			}
			once[id] = true
		}
	}
	out := make(controller.Replicas, len(all))
	for _, a := range all {
		if a.Partition < 0 || int(a.Partition) >= len(all) || out[a.Partition] != nil {
			return nil, fmt.Errorf("partition %d in the assignment is a duplicate or outside the range 0 to %d", a.Partition, len(all)-1)
		}
		out[a.Partition] = brokerIDs(a.Replicas)
	}
	return out, nil
}

func brokerIDs(numbers []int32) []service.BrokerID {
	out := make([]service.BrokerID, len(numbers))
	for i, n := range numbers {
		out[i] = service.BrokerID(n)
	}
	return out
}

func (c *conn) startChangeTopic(change controller.TopicChange) adminResult {
	action := "alter_topic"
	if change.Delete {
		action = "delete_topic"
	}
	return c.startAdmin(action, change, adminErrorCode, func(done func(error)) { c.f.svc.ChangeTopic(change, done) })
}

// chargeOnSuccess counts the partitions of a successful change against the client's quota, and
// raises the response's throttle time accordingly.
func (c *conn) chargeOnSuccess(result adminResult, partitions int, throttle *int32) adminResult {
	return func() (int16, error) {
		code, err := result()
		if code == 0 {
			*throttle = max(*throttle, c.chargeQuota(metadata.ControllerMutationRate, float64(partitions)))
		}
		return code, err
	}
}

// countByName counts the occurrences of each name. Like Kafka, handlers reject duplicate entries with a single error
// and execute none of them.
func countByName[T any](all []T, name func(T) string) map[string]int {
	out := map[string]int{}
	for _, x := range all {
		out[name(x)]++
	}
	return out
}

const duplicateTopicMessage = "the topic appears more than once in the request"

// handleDeleteTopics serves DeleteTopics. From v6 a topic can be specified by ID (KIP-516).
func (c *conn) handleDeleteTopics(q *kmsg.DeleteTopicsRequest) *kmsg.DeleteTopicsResponse {
	r := q.ResponseKind().(*kmsg.DeleteTopicsResponse)
	// The batch points into r.Topics, which therefore must not move.
	r.Topics = make([]kmsg.DeleteTopicsResponseTopic, 0, len(q.TopicNames)+len(q.Topics))
	var batch adminBatch
	answer := func(name *string, id [16]byte, result adminResult) {
		r.Topics = append(r.Topics, kmsg.DeleteTopicsResponseTopic{Topic: name, TopicID: id})
		rt := &r.Topics[len(r.Topics)-1]
		batch.add(result, &rt.ErrorCode, &rt.ErrorMessage)
	}

	named := countByName(q.TopicNames, func(name string) string { return name }) // empty from v6
	for _, name := range q.TopicNames {
		switch named[name] {
		case 0: // this topic was already rejected for appearing twice in the request
		case 1:
			answer(&name, topic.ID{}, c.startDeleteTopic(name, &r.ThrottleMillis))
		default:
			named[name] = 0
			answer(&name, topic.ID{}, invalidRequest(duplicateTopicMessage))
		}
	}

	image := c.f.svc.Image()
	find := func(t kmsg.DeleteTopicsRequestTopic) (found *metadata.Topic, key string) {
		if t.Topic != nil {
			return image.Topic(*t.Topic), *t.Topic
		}
		if found = image.TopicByID(topic.ID(t.TopicID)); found != nil {
			return found, found.Name
		}
		return nil, string(t.TopicID[:])
	}
	named = countByName(q.Topics, func(t kmsg.DeleteTopicsRequestTopic) string { _, key := find(t); return key })
	for _, t := range q.Topics {
		found, key := find(t)
		switch {
		case named[key] == 0: // this topic was already rejected for appearing twice in the request
		case (t.Topic == nil) == (t.TopicID == [16]byte{}):
			answer(t.Topic, t.TopicID, invalidRequest("specify exactly one of topic name and topic ID"))
		case named[key] > 1:
			named[key] = 0
			answer(t.Topic, t.TopicID, invalidRequest(duplicateTopicMessage))
		case found != nil:
			answer(&found.Name, found.ID, c.startDeleteTopic(found.Name, &r.ThrottleMillis))
		case t.Topic == nil:
			answer(nil, t.TopicID, finished(kerr.UnknownTopicID.Code, nil))
		default:
			answer(t.Topic, t.TopicID, finished(kerr.UnknownTopicOrPartition.Code, nil))
		}
	}
	batch.finish()
	return r
}

func (c *conn) startDeleteTopic(name string, throttle *int32) adminResult {
	if code := c.authorizeTopic(metadata.Delete, name); code != 0 {
		return finished(code, nil)
	}
	partitions := 0
	if t := c.f.svc.Image().Topic(name); t != nil {
		partitions = len(t.Partitions)
	}
	result := c.startChangeTopic(controller.TopicChange{Name: name, Delete: true})
	return c.chargeOnSuccess(result, partitions, throttle)
}

// handleCreatePartitions serves CreatePartitions (KIP-195).
func (c *conn) handleCreatePartitions(q *kmsg.CreatePartitionsRequest) *kmsg.CreatePartitionsResponse {
	r := q.ResponseKind().(*kmsg.CreatePartitionsResponse)
	// The batch points into r.Topics, which therefore must not move.
	r.Topics = make([]kmsg.CreatePartitionsResponseTopic, 0, len(q.Topics))
	var batch adminBatch
	named := countByName(q.Topics, func(t kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	for _, t := range q.Topics {
		var result adminResult
		switch named[t.Topic] {
		case 0:
			continue // this topic was already rejected for appearing twice in the request
		case 1:
			result = c.startCreatePartitions(t, q.ValidateOnly, &r.ThrottleMillis)
		default:
			named[t.Topic] = 0
			result = invalidRequest(duplicateTopicMessage)
		}

		r.Topics = append(r.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic})
		rt := &r.Topics[len(r.Topics)-1]
		batch.add(result, &rt.ErrorCode, &rt.ErrorMessage)
	}
	batch.finish()
	return r
}

func (c *conn) startCreatePartitions(t kmsg.CreatePartitionsRequestTopic, validateOnly bool, throttle *int32) adminResult {
	if code := c.authorizeTopic(metadata.Alter, t.Topic); code != 0 {
		return finished(code, nil)
	}
	found := c.f.svc.Image().Topic(t.Topic)
	if found == nil {
		return finished(kerr.UnknownTopicOrPartition.Code, nil)
	}

	var assignment []kmsg.CreateTopicsRequestTopicReplicaAssignment
	for i, a := range t.Assignment {
		assignment = append(assignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: a.Replicas})
	}
	wanted, err := c.parseAssignment(assignment)
	added := int(t.Count) - len(found.Partitions)
	switch {
	case added <= 0:
		fewer := &topic.FewerError{Name: t.Topic, Count: len(found.Partitions), Wanted: int(t.Count)}
		return finished(kerr.InvalidPartitions.Code, fewer)
	case len(t.Assignment) > 0 && len(t.Assignment) != added:
		return finished(kerr.InvalidReplicaAssignment.Code, nil)
	case err != nil:
		return finished(kerr.InvalidReplicaAssignment.Code, err)
	case validateOnly:
		return finished(0, nil)
	}

	result := c.startChangeTopic(controller.TopicChange{Name: t.Topic, Partitions: int(t.Count), Replicas: wanted})
	return c.chargeOnSuccess(result, added, throttle)
}
