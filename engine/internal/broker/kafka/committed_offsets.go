package kafka

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// maxOffsetMetadata is the size limit for the metadata of a committed offset, as in Kafka.
const maxOffsetMetadata = 4096

// The first versions that identify topics by ID instead of by name.
const (
	offsetCommitByID    = 10
	offsetFetchByID     = 10
	txnOffsetCommitByID = 6
)

// handleOffsetCommit serves OffsetCommit. v6 adds the leader epoch (KIP-320). In v9 the generation may be a member epoch (KIP-848).
// The topic IDs of v10 keep a late commit from a recreated topic.
func (c *conn) handleOffsetCommit(q *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
	r := q.ResponseKind().(*kmsg.OffsetCommitResponse)
	offsets := map[service.Partition]coordinator.OffsetAndMetadata{}
	refused := c.authorizeGroup(metadata.Read, q.Group)
	for _, t := range q.Topics {
		if len(t.Partitions) == 0 {
			continue
		}
		rt := kmsg.NewOffsetCommitResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		name, forbidden := c.commitTopic(t.Topic, t.TopicID, q.Version >= offsetCommitByID, refused)
		for _, p := range t.Partitions {
			rp := kmsg.NewOffsetCommitResponseTopicPartition()
			rp.Partition = p.Partition
			of := service.Partition{Topic: name, ID: int(p.Partition)}
			note := coordinator.OffsetMetadata{LeaderEpoch: -1, Metadata: orEmpty(p.Metadata)}
			if q.Version >= 6 {
				note.LeaderEpoch = p.LeaderEpoch
			}
			at := coordinator.OffsetAndMetadata{Offset: p.Offset, Note: note, TopicID: t.TopicID}
			rp.ErrorCode = c.addOffset(offsets, of, at, q.MemberID, forbidden)
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	who := group.ClassicRequest{Member: q.MemberID, Instance: orEmpty(q.InstanceID), Generation: q.Generation}
	if refused != 0 {
		return r
	}
	if err := await(func(done func(error)) { c.f.svc.Coordinator().CommitClassic(q.Group, who, offsets, done) }); err != nil {
		for i := range r.Topics {
			for k := range r.Topics[i].Partitions {
				if p := &r.Topics[i].Partitions[k]; p.ErrorCode == 0 {
					p.ErrorCode = coordinatorErrorCode(err)
				}
			}
		}
	} else if q.MemberID == "" {
		c.logOffsetReset(q.Group, offsets)
	}
	return r
}

// commitTopic returns the name of a topic in a commit, and the error code of its partitions if they
// cannot be committed. refused is the code of the whole request.
func (c *conn) commitTopic(name string, id topic.ID, byID bool, refused int16) (string, int16) {
	if refused != 0 {
		return name, refused
	}

	if byID {
		informed := c.f.svc.CaughtUp() // see unknownPartitionCode
		t := c.f.svc.Image().TopicByID(id)
		switch {
		case t != nil:
			name = externalName(t.Name)
		case informed:
			return "", kerr.UnknownTopicID.Code
		default:
			return "", kerr.NotCoordinator.Code
		}
	}
	return name, c.authorizeTopic(metadata.Read, name)
}

// addOffset validates one partition's offset and adds it to the offsets to commit, or returns an error code. member is
// empty if the client is not a group member.
//
// Unlike Kafka, Logbook does not reset leader epochs when a topic is deleted and recreated. A commit with an epoch
// below the topic's first epoch is therefore meant for the deleted topic, and is rejected. Epoch 0 is exempt if the
// client may mean "unset" by it.
func (c *conn) addOffset(all map[service.Partition]coordinator.OffsetAndMetadata, p service.Partition,
	at coordinator.OffsetAndMetadata, member string, forbidden int16,
) int16 {
	unknown := c.unknownPartitionCode()
	image := c.f.svc.Image()
	t := image.Topic(p.Topic)
	knownEpoch := at.Note.LeaderEpoch > 0 || at.Note.LeaderEpoch == 0 && c.has(meansEpochZero, 0)
	switch {
	case forbidden != 0:
		return forbidden
	case image.Check(p) != nil:
		return unknown
	case knownEpoch && at.Note.LeaderEpoch < t.Epoch:
		return kerr.UnknownTopicOrPartition.Code
	case len(at.Note.Metadata) > maxOffsetMetadata:
		return kerr.OffsetMetadataTooLarge.Code
	case at.Note.LeaderEpoch == 0 && t.Epoch > 0 && member == "":
		// This topic never had leader epoch 0, so a consumer resuming from that epoch would wrongly detect log truncation.
		// Store -1 (unknown) instead. A group member's epoch 0 is kept, because its offset may really come from a deleted
		// topic of the same name, which the resuming consumer must detect.
		at.Note.LeaderEpoch = -1
	}
	all[p] = at
	return 0
}

// unknownPartitionCode returns the error code for an unknown partition in a request to a coordinator. A broker that has
// not caught up with the metadata cannot tell whether the partition exists, and coordinates nothing yet. Call it before
// reading the metadata, which may arrive in between.
func (c *conn) unknownPartitionCode() int16 {
	if !c.f.svc.CaughtUp() {
		return kerr.NotCoordinator.Code
	}
	return kerr.UnknownTopicOrPartition.Code
}

// handleOffsetFetch serves OffsetFetch. v7 can require stable offsets (KIP-447), v8 batches groups (KIP-709), v9
// validates the member epoch (KIP-848), and v10 has topic IDs.
func (c *conn) handleOffsetFetch(q *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	r := q.ResponseKind().(*kmsg.OffsetFetchResponse)
	if q.Version >= 8 {
		for _, g := range q.Groups {
			r.Groups = append(r.Groups, c.fetchGroupOffsets(q, g))
		}
		return r
	}
	var wanted []service.Partition
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			wanted = append(wanted, service.Partition{Topic: t.Topic, ID: int(p)})
		}
	}
	found, code := c.fetchOffsets(q.Group, wanted, q.Topics == nil, q.RequireStable)
	r.ErrorCode = code
	for _, x := range found {
		if n := len(r.Topics); n == 0 || r.Topics[n-1].Topic != x.p.Topic {
			t := kmsg.NewOffsetFetchResponseTopic()
			t.Topic = x.p.Topic
			r.Topics = append(r.Topics, t)
		}
		t := &r.Topics[len(r.Topics)-1]
		p := kmsg.NewOffsetFetchResponseTopicPartition()
		p.Partition, p.Offset, p.LeaderEpoch, p.Metadata, p.ErrorCode = int32(x.p.ID), x.at.Offset, x.at.Note.LeaderEpoch, &x.at.Note.Metadata, x.code
		if q.Version < 2 && code != 0 {
			p.ErrorCode = code // v1 has no top-level error code
		}
		t.Partitions = append(t.Partitions, p)
	}
	return r
}

// fetchGroupOffsets answers one group of an OffsetFetch request of version 8 or later.
func (c *conn) fetchGroupOffsets(q *kmsg.OffsetFetchRequest, g kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
	rg := kmsg.NewOffsetFetchResponseGroup()
	rg.Group = g.Group
	if q.Version >= 9 && g.MemberID != nil {
		if rg.ErrorCode = c.checkMemberEpoch(g.Group, *g.MemberID, g.MemberEpoch); rg.ErrorCode != 0 {
			return rg
		}
	}

	// Read the topics first, so that an offset of a deleted topic never gets its successor's ID.
	image := c.f.svc.Image()
	var wanted []service.Partition
	var unknown []kmsg.OffsetFetchRequestGroupTopic
	for _, t := range g.Topics {
		if q.Version >= offsetFetchByID {
			stored := image.TopicByID(t.TopicID)
			if stored == nil {
				unknown = append(unknown, t)
				continue
			}
			t.Topic = stored.Name
		}
		for _, p := range t.Partitions {
			wanted = append(wanted, service.Partition{Topic: t.Topic, ID: int(p)})
		}
	}

	var found []offsetResult
	found, rg.ErrorCode = c.fetchOffsets(g.Group, wanted, g.Topics == nil, q.RequireStable)
	for _, x := range found {
		var id topic.ID
		if stored := cmp.Or(image.Topic(x.p.Topic), c.f.svc.Image().Topic(x.p.Topic)); stored != nil {
			id = stored.ID
		} else if q.Version >= offsetFetchByID {
			continue // deleted meanwhile
		}
		addFetchedOffset(&rg, id, x)
	}
	for _, t := range unknown {
		for _, p := range t.Partitions {
			of := service.Partition{ID: int(p)}
			addFetchedOffset(&rg, t.TopicID, offsetResult{of, noOffset, cmp.Or(rg.ErrorCode, kerr.UnknownTopicID.Code)})
		}
	}
	return rg
}

func addFetchedOffset(rg *kmsg.OffsetFetchResponseGroup, id topic.ID, x offsetResult) {
	if n := len(rg.Topics); n == 0 || rg.Topics[n-1].Topic != x.p.Topic || rg.Topics[n-1].TopicID != id {
		t := kmsg.NewOffsetFetchResponseGroupTopic()
		t.Topic, t.TopicID = x.p.Topic, id
		rg.Topics = append(rg.Topics, t)
	}

	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition, p.Offset, p.ErrorCode = int32(x.p.ID), x.at.Offset, x.code
	p.LeaderEpoch, p.Metadata = x.at.Note.LeaderEpoch, &x.at.Note.Metadata
	t := &rg.Topics[len(rg.Topics)-1]
	t.Partitions = append(t.Partitions, p)
}

// noOffset is the answer for a partition without a committed offset.
var noOffset = coordinator.OffsetAndMetadata{Offset: -1, Note: coordinator.OffsetMetadata{LeaderEpoch: -1}}

type offsetResult struct {
	p    service.Partition
	at   coordinator.OffsetAndMetadata
	code int16
}

// fetchOffsets returns a group's committed offsets for the listed partitions, or for every partition. A missing offset
// is -1. With requireStable, partitions that have a pending transactional commit get UNSTABLE_OFFSET_COMMIT.
func (c *conn) fetchOffsets(name string, wanted []service.Partition, all, requireStable bool) ([]offsetResult, int16) {
	if code := c.authorizeGroup(metadata.Describe, name); code != 0 {
		var out []offsetResult
		for _, p := range wanted {
			out = append(out, offsetResult{p, noOffset, code})
		}
		return out, code
	}
	var unstable map[service.Partition]bool
	offsets, err := awaitErr(func(done func(map[service.Partition]coordinator.OffsetAndMetadata, error)) {
		if !requireStable {
			c.f.svc.Coordinator().CommittedWithMetadata(name, done)
			return
		}
		c.f.svc.Coordinator().CommittedWithPending(name, func(
			offsets map[service.Partition]coordinator.OffsetAndMetadata, pending map[service.Partition]bool, err error,
		) {
			unstable = pending
			done(offsets, err)
		})
	})
	if all {
		wanted = slices.AppendSeq(wanted, maps.Keys(offsets))
		slices.SortFunc(wanted, service.Partition.Compare)
	}

	code, partitionCode := offsetFetchErrorCodes(err, offsets != nil)
	var out []offsetResult
	for _, p := range wanted {
		if !c.isAllowed(metadata.Describe, metadata.TopicResource, p.Topic) {
			if !all {
				out = append(out, offsetResult{p, noOffset, c.authorizeTopic(metadata.Describe, p.Topic)})
			}
			continue
		}
		if unstable[p] {
			out = append(out, offsetResult{p, noOffset, kerr.UnstableOffsetCommit.Code})
			continue
		}
		at, ok := offsets[p]
		if !ok {
			at = noOffset
		}
		out = append(out, offsetResult{p, at, partitionCode})
	}
	return out, code
}

// offsetFetchErrorCodes returns the error codes for a group and for each of its partitions. read
// reports whether the coordinator has read the group's offsets.
//
// A partition without its offset needs an error of its own. Otherwise sarama and aiokafka would
// take its -1 for "nothing committed", and reset their position.
//
// A coordinator that lacks only replicas answers COORDINATOR_LOAD_IN_PROGRESS, which librdkafka
// retries. After COORDINATOR_NOT_AVAILABLE, it would never ask again.
func offsetFetchErrorCodes(err error, read bool) (code, partitionCode int16) {
	code = coordinatorErrorCode(err)
	switch {
	case read && fault.Is[*replica.NotEnoughReplicasError](err):
		// It cannot confirm its leadership. sarama and aiokafka use the offsets, and keep consuming.
		return kerr.CoordinatorLoadInProgress.Code, 0
	case errors.Is(err, coordinator.ErrLoadTimeout):
		return kerr.CoordinatorLoadInProgress.Code, kerr.NotCoordinator.Code
	case code == kerr.CoordinatorNotAvailable.Code:
		return code, kerr.NotCoordinator.Code // which aiokafka and older sarama retry
	default:
		return code, code
	}
}

// handleOffsetDelete serves OffsetDelete (KIP-496).
func (c *conn) handleOffsetDelete(q *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse {
	r := q.ResponseKind().(*kmsg.OffsetDeleteResponse)
	if r.ErrorCode = c.authorizeGroup(metadata.Delete, q.Group); r.ErrorCode != 0 {
		return r
	}
	var wanted []service.Partition
	for _, t := range q.Topics {
		if c.authorizeTopic(metadata.Read, t.Topic) != 0 {
			continue
		}
		for _, p := range t.Partitions {
			wanted = append(wanted, service.Partition{Topic: t.Topic, ID: int(p.Partition)})
		}
	}
	results, err := awaitErr(func(done func(map[service.Partition]error, error)) {
		c.f.svc.Coordinator().DeleteOffsets(q.Group, wanted, isSubscribed, done)
	})
	deleted := slices.DeleteFunc(slices.Clone(wanted), func(p service.Partition) bool { return results[p] != nil })
	c.logChange("delete_offsets", details{"group": q.Group, "partitions": deleted}, err)
	r.ErrorCode = coordinatorErrorCode(err)
	if err != nil {
		return r
	}
	for _, t := range q.Topics {
		rt := kmsg.NewOffsetDeleteResponseTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewOffsetDeleteResponseTopicPartition()
			rp.Partition, rp.ErrorCode = p.Partition, c.authorizeTopic(metadata.Read, t.Topic)
			of := service.Partition{Topic: t.Topic, ID: int(p.Partition)}
			switch {
			case rp.ErrorCode != 0:
			case c.f.svc.Image().Check(of) != nil: // the partition does not exist, so it has no offsets to delete
				rp.ErrorCode = kerr.UnknownTopicOrPartition.Code
			case results[of] != nil:
				rp.ErrorCode = kerr.GroupSubscribedToTopic.Code
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// isSubscribed reports whether any member subscribes to the topic. Unparsable metadata counts as a subscription.
func isSubscribed(members []group.ClassicMember, name string) bool {
	for _, m := range members {
		var d kmsg.ConsumerMemberMetadata
		if d.ReadFrom(m.Metadata) != nil || slices.Contains(d.Topics, name) {
			return true
		}
	}
	return false
}
