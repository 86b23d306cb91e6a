package kafkatest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchSession follows the fetch session (KIP-227) and the share session (KIP-932) of a connection. A request in a
// session lists only the partitions that changed, but it reads all of them, so a fault must apply to all of them.
type fetchSession struct {
	partitions, sharePartitions []sessionPartition
}

type sessionPartition struct {
	topic     string
	topicID   [16]byte
	partition int32
}

// expand updates the session, and returns the request with all of the session's partitions listed. It returns other
// types of request unchanged.
func (s *fetchSession) expand(body kmsg.Request) kmsg.Request {
	switch q := body.(type) {
	case *kmsg.FetchRequest:
		return s.expandFetch(q)
	case *kmsg.ShareFetchRequest:
		return s.expandShareFetch(q)
	}
	return body
}

func (s *fetchSession) expandFetch(q *kmsg.FetchRequest) *kmsg.FetchRequest {
	var added, forgotten []sessionPartition
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			added = append(added, sessionPartition{t.Topic, t.TopicID, p.Partition})
		}
	}
	for _, t := range q.ForgottenTopics {
		for _, p := range t.Partitions {
			forgotten = append(forgotten, sessionPartition{t.Topic, t.TopicID, p})
		}
	}
	switch {
	case q.Version < 7 || q.SessionEpoch < 0: // outside any session
		return q
	case q.SessionEpoch == 0:
		s.partitions = added
		return q
	case s.partitions == nil: // the session belongs to another connection, so the broker will ask for a full request
		return &kmsg.FetchRequest{Version: q.Version}
	}
	s.partitions = updatePartitions(s.partitions, added, forgotten)
	full := &kmsg.FetchRequest{Version: q.Version}
	for _, p := range s.partitions {
		i := slices.IndexFunc(full.Topics, func(t kmsg.FetchRequestTopic) bool { return t.Topic == p.topic && t.TopicID == p.topicID })
		if i < 0 {
			i, full.Topics = len(full.Topics), append(full.Topics, kmsg.FetchRequestTopic{Topic: p.topic, TopicID: p.topicID})
		}
		full.Topics[i].Partitions = append(full.Topics[i].Partitions, kmsg.FetchRequestTopicPartition{Partition: p.partition})
	}
	return full
}

func (s *fetchSession) expandShareFetch(q *kmsg.ShareFetchRequest) *kmsg.ShareFetchRequest {
	var added, forgotten []sessionPartition
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			added = append(added, sessionPartition{topicID: t.TopicID, partition: p.Partition})
		}
	}
	for _, t := range q.ForgottenTopicsData {
		for _, p := range t.Partitions {
			forgotten = append(forgotten, sessionPartition{topicID: t.TopicID, partition: p})
		}
	}
	if q.ShareSessionEpoch == 0 {
		s.sharePartitions = nil
	}
	s.sharePartitions = updatePartitions(s.sharePartitions, added, forgotten)
	full := &kmsg.ShareFetchRequest{Version: q.Version, GroupID: q.GroupID}
	for _, p := range s.sharePartitions {
		full.Topics = append(full.Topics, kmsg.ShareFetchRequestTopic{TopicID: p.topicID})
	}
	return full
}

func updatePartitions(partitions, added, forgotten []sessionPartition) []sessionPartition {
	changed := map[sessionPartition]bool{}
	for _, p := range slices.Concat(added, forgotten) {
		changed[p] = true
	}
	return append(slices.DeleteFunc(partitions, func(p sessionPartition) bool { return changed[p] }), added...)
}
