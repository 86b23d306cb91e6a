package kafkatest

import (
	"encoding/binary"
	"reflect"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// request is a decoded Kafka request.
type request struct {
	correlationID int32
	clientID      string
	body          kmsg.Request
	expanded      kmsg.Request // body, with the partitions that its fetch session implies
}

// parseRequest decodes a frame, including its size prefix.
func parseRequest(frame []byte) (r request, ok bool) {
	in := kbin.Reader{Src: frame[4:]}
	if r.body = kmsg.RequestForKey(in.Int16()); r.body == nil {
		return r, false
	}
	r.body.SetVersion(in.Int16())
	r.correlationID = in.Int32()
	if id := in.NullableString(); id != nil {
		r.clientID = *id
	}
	if r.body.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	return r, in.Ok() && r.body.ReadFrom(in.Src) == nil
}

// encode is the inverse of parseRequest.
func (r request) encode() []byte {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(r.clientID))
	return formatter.AppendRequest(nil, r.body, r.correlationID)
}

func (r request) hasResponse() bool {
	produce, ok := r.body.(*kmsg.ProduceRequest)
	return !ok || produce.Acks != 0
}

// failable lists the request types that FailRequests supports, because fillErrors can build their error responses.
var failable = []kmsg.Key{
	kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.Metadata, kmsg.CreateTopics, kmsg.FindCoordinator, kmsg.OffsetCommit, kmsg.OffsetFetch,
	kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat,
	kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn,
}

// errorResponse returns the encoded response to a request that fails as a whole.
func (r request) errorResponse(f fault) []byte {
	response := newErrorResponse(r.body, f.code)
	switch response := response.(type) {
	case *kmsg.FetchResponse:
		if isSessionError(f.code) {
			response.ErrorCode, response.Topics = f.code, nil
		}
	case *kmsg.AddPartitionsToTxnResponse: // as in Kafka, no partition is added if one fails
		for _, t := range response.Topics {
			for i := range t.Partitions {
				if f.topic != "" && t.Topic != f.topic {
					t.Partitions[i].ErrorCode = kerr.OperationNotAttempted.Code
				}
			}
		}
	}
	return r.encodeResponse(response)
}

// newErrorResponse returns a response that has the error code for every group, topic and partition in the request.
func newErrorResponse(body kmsg.Request, code int16) kmsg.Response {
	response := body.ResponseKind()
	fillErrors(reflect.ValueOf(response).Elem(), reflect.ValueOf(body).Elem(), code)
	switch response := response.(type) {
	case *kmsg.FetchResponse:
		// Clear the top-level error code, which Fetch reserves for fetch session errors. Each partition still carries the
		// error.
		if len(response.Topics) > 0 {
			response.ErrorCode = 0
		}
	case *kmsg.FindCoordinatorResponse:
		for _, key := range body.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			response.Coordinators = append(response.Coordinators, kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, ErrorCode: code})
		}
	}
	return response
}

func (r request) encodeResponse(response kmsg.Response) []byte {
	frame := kbin.AppendInt32(make([]byte, 4), r.correlationID)
	if response.IsFlexible() {
		frame = append(frame, 0) // no tagged fields
	}
	frame = response.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// fillErrors gives a response one entry for each group, topic and partition of the request, and sets every error code.
func fillErrors(response, request reflect.Value, code int16) {
	response.Addr().Interface().(interface{ Default() }).Default()
	if field := response.FieldByName("ErrorCode"); field.IsValid() {
		field.SetInt(int64(code))
	}
	if request.Kind() == reflect.Int32 { // some requests list partitions as plain numbers instead of structs
		response.FieldByName("Partition").Set(request)
		return
	}
	for _, name := range []string{"Group", "Topic", "TopicID", "Partition", "Groups", "Topics", "Partitions"} {
		switch to, from := response.FieldByName(name), request.FieldByName(name); {
		case !to.IsValid() || !from.IsValid():
		case to.Kind() == reflect.Slice:
			to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
			for i := range from.Len() {
				fillErrors(to.Index(i), from.Index(i), code)
			}
		default:
			to.Set(from)
		}
	}
}
