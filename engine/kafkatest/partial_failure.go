package kafkatest

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// failsPartly reports whether a fault fails only some entries of a request, so that the broker must answer the others.
// A Fetch goes to the broker even if all of its partitions fail, which keeps its session in step with the client's.
func (f fault) failsPartly(r request) bool {
	if f.action != failRequest {
		return false
	}
	switch q := r.body.(type) {
	case *kmsg.FetchRequest:
		return !isSessionError(f.code)
	case *kmsg.FindCoordinatorRequest:
		return f.group != "" && len(q.CoordinatorKeys) > 0
	case *kmsg.OffsetFetchRequest:
		return f.topic != "" || (f.group != "" && len(q.Groups) > 0)
	case *kmsg.ProduceRequest, *kmsg.ListOffsetsRequest, *kmsg.MetadataRequest, *kmsg.CreateTopicsRequest, *kmsg.OffsetCommitRequest,
		*kmsg.TxnOffsetCommitRequest:
		return f.topic != ""
	}
	return false
}

func isSessionError(code int16) bool {
	return code == kerr.FetchSessionIDNotFound.Code || code == kerr.InvalidFetchSessionEpoch.Code || code == kerr.FetchSessionTopicIDError.Code
}

// failPartly returns the request that the broker gets, without the writes that the faults select, and a function that
// puts the errors into the broker's response.
func (r request) failPartly(faults []fault) (forward []byte, rewrite func(frame []byte) []byte) {
	failures := make([]kmsg.Response, len(faults))
	for i, f := range faults {
		failures[i] = newErrorResponse(f.expand(r.expanded), f.code)
	}
	switch q := r.body.(type) {
	case *kmsg.FetchRequest:
		q.MaxWaitMillis = 0 // a broker reports an error without waiting for records
	case *kmsg.FindCoordinatorRequest, *kmsg.OffsetFetchRequest:
	default:
		for _, f := range faults {
			if selected, others := f.splitTopics(q); selected.Len() > 0 {
				topicsOf(q).Set(others)
			}
		}
	}
	return r.encode(), r.rewriter(func(response kmsg.Response) {
		for i, f := range faults {
			f.copyErrors(response, failures[i])
		}
	})
}

// batchIndex locates a batch in the lists of a Produce request.
type batchIndex struct{ topic, partition int }

// failPartition is like failPartly, for one of the partitions of a Produce request.
func (r request) failPartition(f fault) (forward []byte, rewrite func(frame []byte) []byte) {
	q := r.body.(*kmsg.ProduceRequest)
	failed := newErrorResponse(q, f.code).(*kmsg.ProduceResponse).Topics[f.batch.topic]
	refusal := failed.Partitions[f.batch.partition]

	topic := &q.Topics[f.batch.topic]
	topic.Partitions = slices.Delete(topic.Partitions, f.batch.partition, f.batch.partition+1)
	if len(topic.Partitions) == 0 {
		q.Topics = slices.Delete(q.Topics, f.batch.topic, f.batch.topic+1)
	}

	return r.encode(), r.rewriter(func(body kmsg.Response) {
		response := body.(*kmsg.ProduceResponse)
		var accepted []kmsg.ProduceResponseTopicPartition
		var others []kmsg.ProduceResponseTopic
		for _, t := range response.Topics {
			if t.Topic == failed.Topic && t.TopicID == failed.TopicID {
				accepted = t.Partitions
			} else {
				others = append(others, t)
			}
		}

		// Kafka promises no order, and a client may report its results in that of the response.
		if f.last {
			failed.Partitions = append(accepted, refusal)
			response.Topics = append(others, failed)
		} else {
			failed.Partitions = slices.Insert(accepted, 0, refusal)
			response.Topics = slices.Insert(others, 0, failed)
		}
	})
}

// rewriter returns a function that applies edit to the encoded response to the request.
func (r request) rewriter(edit func(kmsg.Response)) func(frame []byte) []byte {
	return func(frame []byte) []byte {
		response, in := r.body.ResponseKind(), kbin.Reader{Src: frame[responseHeaderSize:]}
		if response.IsFlexible() {
			kmsg.SkipTags(&in)
		}
		if response.ReadFrom(in.Src) != nil {
			return frame
		}
		edit(response)
		return r.encodeResponse(response)
	}
}

// copyErrors replaces the selected entries of a response with those of failure, in which every entry has the error.
func (s selector) copyErrors(response, failure kmsg.Response) {
	switch response := response.(type) {
	case *kmsg.FindCoordinatorResponse:
		failed := failure.(*kmsg.FindCoordinatorResponse).Coordinators
		for i, c := range response.Coordinators {
			if c.Key == s.group {
				response.Coordinators[i] = failed[slices.IndexFunc(failed, func(f kmsg.FindCoordinatorResponseCoordinator) bool { return f.Key == c.Key })]
			}
		}
	case *kmsg.OffsetFetchResponse:
		for _, failed := range failure.(*kmsg.OffsetFetchResponse).Groups {
			i := slices.IndexFunc(response.Groups, func(g kmsg.OffsetFetchResponseGroup) bool { return g.Group == failed.Group })
			switch {
			case i < 0 || (s.group != "" && s.group != failed.Group):
			case s.topic == "":
				response.Groups[i] = failed
			default:
				s.copyTopic(&response.Groups[i], &failed)
			}
		}
		s.copyTopic(response, failure)
	default:
		s.copyTopic(response, failure)
	}
}

// copyTopic replaces the selected topic, or all topics if none is selected, in the Topics list of to.
func (s selector) copyTopic(to, from any) {
	if s.topic == "" {
		topicsOf(to).Set(topicsOf(from))
		return
	}
	failed, _ := s.splitTopics(from)
	_, others := s.splitTopics(to)
	topicsOf(to).Set(reflect.AppendSlice(others, failed))
}
