// Package peer encodes inter-broker messages (service.PeerMessage).
//
// A frame carries any number of messages, for any partitions:
//
//	u32 payload length; then for each message
//	u8 kind, uvarint length, body
//
// Replication messages carry the records, so they are binary: fields in order, integers as varints, bytes and strings
// length-prefixed. Raft messages use the Raft library's encoding. All others are infrequent and use JSON.
package peer

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/buffer"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// MaxFrame is the frame size limit that brokers pass to Read.
const MaxFrame = 64 << 20

// FrameError reports a malformed frame from another broker.
type FrameError struct {
	Reason string
	Err    error
}

func (e *FrameError) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("peer: %s: %v", e.Reason, e.Err)
	}
	return "peer: " + e.Reason
}

func (e *FrameError) Unwrap() error { return e.Err }

// Message kinds. The numbers, here and in jsonKinds, are part of the wire format.
const (
	kindReplica    = 1
	kindLeaving    = 8
	kindRaft       = 10 // a Raft message; its body is the cluster id, the broker epoch and the raftpb encoding
	kindController = 32 // first wire code of the non-Raft controller messages, which are numbered consecutively
)

// jsonKinds holds the type of each message whose body is JSON, indexed by its kind.
var jsonKinds = []reflect.Type{
	2:  reflect.TypeFor[service.ReportRequest](),
	3:  reflect.TypeFor[service.ReportResponse](),
	4:  reflect.TypeFor[coordinator.GroupsRequest](),
	5:  reflect.TypeFor[coordinator.GroupsResponse](),
	6:  reflect.TypeFor[coordinator.GroupRequest](),
	7:  reflect.TypeFor[coordinator.GroupResponse](),
	9:  reflect.TypeFor[service.Introduce](),
	11: reflect.TypeFor[service.CommandRequest](),
	12: reflect.TypeFor[service.CommandResponse](),
	13: reflect.TypeFor[service.QuorumRequest](),
	14: reflect.TypeFor[service.QuorumResponse](),
	15: reflect.TypeFor[coordinator.ShareStateRequest](),
	16: reflect.TypeFor[coordinator.ShareStateResponse](),
	17: reflect.TypeFor[coordinator.TransactionCheck](),
	18: reflect.TypeFor[coordinator.TransactionChecked](),
	19: reflect.TypeFor[coordinator.TransactionEnd](),
	20: reflect.TypeFor[coordinator.TransactionEnded](),
}

// controllerKinds holds the type of each controller message. Entry i has the wire code kindController+i.
var controllerKinds = []reflect.Type{
	reflect.TypeFor[controller.Heartbeat](), reflect.TypeFor[controller.HeartbeatAck](),
	reflect.TypeFor[controller.FetchDecisions](), reflect.TypeFor[controller.Decisions](),
	reflect.TypeFor[controller.ProposeChange](), reflect.TypeFor[controller.ChangeProposed](),
	reflect.TypeFor[controller.CreateReplicas](), reflect.TypeFor[controller.ReplicasCreated](),
	reflect.TypeFor[controller.AskReport](), reflect.TypeFor[controller.ReportReply](),
	reflect.TypeFor[controller.AskDigests](), reflect.TypeFor[controller.DigestsReply](),
	reflect.TypeFor[controller.Meet](), reflect.TypeFor[controller.Form](),
	reflect.TypeFor[controller.BrokerHeartbeat](), reflect.TypeFor[controller.BrokerHeartbeatAck](),
	reflect.TypeFor[controller.AckedIndexRequest](), reflect.TypeFor[controller.AckedIndexResponse](),
}

// Append encodes messages as one frame onto dst.
func Append(dst []byte, messages ...service.PeerMessage) ([]byte, error) {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	for _, m := range messages {
		var err error
		if dst, err = appendMessage(dst, m); err != nil {
			return dst[:start], err
		}
	}
	n := len(dst) - start - 4
	if n > math.MaxInt32 {
		return dst[:start], fmt.Errorf("peer: inter-broker messages totaling %d bytes exceed the maximum frame size of 2 GiB", n)
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(n))
	return dst, nil
}

func appendMessage(dst []byte, m service.PeerMessage) ([]byte, error) {
	switch m := m.(type) {
	case service.ReplicaMessage:
		return append(appendUpToBatches(dst, m), m.Message.Frames...), nil
	case service.ControllerMessage:
		if r, ok := m.Message.(controller.RaftMessage); ok {
			return appendBody(dst, kindRaft, append(binary.BigEndian.AppendUint64(r.Cluster[:], r.BrokerEpoch), r.Data...)), nil
		}
		if i := slices.Index(controllerKinds, reflect.TypeOf(m.Message)); i >= 0 {
			return appendJSON(dst, byte(kindController+i), m.Message)
		}
	case service.Leaving:
		return appendBody(dst, kindLeaving, nil), nil
	default:
		if kind := slices.Index(jsonKinds, reflect.TypeOf(m)); kind > 0 {
			return appendJSON(dst, byte(kind), m)
		}
	}
	return dst, fmt.Errorf("peer: cannot encode message type %T", m)
}

// appendUpToBatches encodes a replication message, except for the record batches that end it.
func appendUpToBatches(dst []byte, m service.ReplicaMessage) []byte {
	header := appendReplicaHeader(make([]byte, 0, 256), m)
	dst = binary.AppendUvarint(append(dst, kindReplica), uint64(len(header)+len(m.Message.Frames)))
	return append(dst, header...)
}

func appendBody(dst []byte, kind byte, body []byte) []byte {
	dst = append(dst, kind)
	dst = binary.AppendUvarint(dst, uint64(len(body)))
	return append(dst, body...)
}

func appendJSON(dst []byte, kind byte, m any) ([]byte, error) {
	body, err := json.Marshal(m)
	if err != nil {
		return dst, fmt.Errorf("peer: encoding %T: %w", m, err)
	}
	return appendBody(dst, kind, body), nil
}

// Read reads and decodes one frame, and rejects a frame above the size limit. Beyond the first
// 2 MiB, it allocates memory only as data arrives. A message with batches that has the frame to
// itself gets a Release function.
func Read(r io.Reader, limit int) ([]service.PeerMessage, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if int64(n) > int64(limit) {
		return nil, &FrameError{Reason: fmt.Sprintf("frame of %d bytes exceeds the limit of %d", n, limit)}
	}
	body, err := readBody(r, int(n))
	if err != nil {
		return nil, err
	}

	messages, err := Decode(body)
	if len(messages) == 1 && n >= largeBatches {
		if m, ok := messages[0].(service.ReplicaMessage); ok {
			m.Message.Release = func() { bodies.Give(body) }
			messages[0] = m
		}
	}
	return messages, err
}

// bodies pools the payloads of large frames.
var bodies = buffer.Pool{Least: largeBatches, Most: 2 << 20}

// readBody reads n bytes, growing the buffer gradually so that a bogus length cannot force a large allocation.
func readBody(r io.Reader, n int) ([]byte, error) {
	body := bodies.Take(min(n, bodies.Most))
	for len(body) < n {
		body = slices.Grow(body, min(n-len(body), len(body)))
		to := body[len(body):min(n, cap(body))]
		if _, err := io.ReadFull(r, to); err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		body = body[:len(body)+len(to)]
	}
	return body, nil
}

// Decode decodes a frame's payload. Record batches in the result share memory with the input.
func Decode(body []byte) ([]service.PeerMessage, error) {
	var out []service.PeerMessage
	for len(body) > 0 {
		kind := body[0]
		n, used := binary.Uvarint(body[1:])
		if used <= 0 || n > uint64(len(body)-1-used) {
			return nil, &FrameError{Reason: "truncated message"}
		}
		from := 1 + used
		m, err := decode(kind, body[from:from+int(n):from+int(n)])
		if err != nil {
			return nil, err
		}
		out = append(out, m)
		body = body[from+int(n):]
	}
	return out, nil
}

func decode(kind byte, body []byte) (service.PeerMessage, error) {
	switch kind {
	case kindReplica:
		return decodeReplica(body)
	case kindRaft:
		var r controller.RaftMessage
		if len(body) < len(r.Cluster)+8 {
			return nil, &FrameError{Reason: "truncated Raft message"}
		}
		n := copy(r.Cluster[:], body)
		r.BrokerEpoch, r.Data = binary.BigEndian.Uint64(body[n:]), body[n+8:]
		return service.ControllerMessage{Message: r}, nil
	case kindLeaving:
		return service.Leaving{}, nil
	}
	if int(kind) < len(jsonKinds) && jsonKinds[kind] != nil {
		m, err := fromJSON[service.PeerMessage](jsonKinds[kind], body)
		if err != nil {
			return nil, &FrameError{Reason: fmt.Sprintf("malformed %T", m), Err: err}
		}
		return m, nil
	}
	if i := int(kind) - kindController; i >= 0 && i < len(controllerKinds) {
		m, err := fromJSON[controller.Message](controllerKinds[i], body)
		if err != nil {
			return nil, &FrameError{Reason: "malformed controller message", Err: err}
		}
		return service.ControllerMessage{Message: m}, nil
	}
	return nil, &FrameError{Reason: fmt.Sprintf("unknown message kind %d; the peer may run a newer version", kind)}
}

// fromJSON decodes a value of type t, which must implement M.
func fromJSON[M any](t reflect.Type, body []byte) (M, error) {
	m := reflect.New(t)
	err := json.Unmarshal(body, m.Interface())
	return m.Elem().Interface().(M), err
}

// replicaKinds lists the replication message types. A type's wire code is its index plus one.
var replicaKinds = []replica.Kind{replica.Lead, replica.Fetch, replica.Frames, replica.Diverging, replica.Refused, replica.AskDigests, replica.Digests}

// reasons defines the wire codes of replica.Reason values.
var reasons = []replica.Reason{
	replica.NotLeading, replica.NotReplica, replica.OutOfRange, replica.Behind, replica.OldRequest, replica.NotActive,
	replica.CannotRead, replica.InsideBatch,
}

// appendReplicaHeader encodes the part of a replication message that precedes its record batches.
func appendReplicaHeader(b []byte, m service.ReplicaMessage) []byte {
	w := &m.Message
	b = appendBytes(b, []byte(m.Partition.Topic))
	b = binary.AppendVarint(b, int64(m.Partition.ID))
	b = append(b, encodeEnum(replicaKinds, w.Kind))
	for _, v := range []int64{
		int64(w.From), int64(w.To), int64(w.LeaderEpoch), int64(w.LastEpoch), int64(w.FrameEpoch),
		w.Offset, w.NextOffset, w.HighWatermark, w.EpochEnd, w.LogStartOffset, w.LogEndOffset,
	} {
		b = binary.AppendVarint(b, v)
	}
	flags := byte(0)
	if w.CatchUp {
		flags |= 1
	}
	if w.Verified {
		flags |= 2
	}
	if w.Readers {
		flags |= 4
	}
	if w.Intact {
		flags |= 8
	}
	if w.Repaired {
		flags |= 16
	}
	b = append(b, flags, encodeEnum(reasons, w.Reason))
	b = binary.AppendUvarint(b, w.Seq)
	b = appendBytes(b, []byte(w.Failed))
	b = appendBytes(b, []byte(w.Detail))
	b = binary.AppendUvarint(b, uint64(len(w.Digests)))
	for _, d := range w.Digests {
		b = binary.AppendVarint(b, d.BaseOffset)
		b = binary.AppendVarint(b, d.NextOffset)
		b = binary.AppendVarint(b, int64(d.LeaderEpoch))
		b = binary.BigEndian.AppendUint64(b, d.Hash)
	}
	return binary.AppendUvarint(b, uint64(len(w.Frames)))
}

// encodeEnum returns the 1-based index of name in list, or 0 if it is absent.
func encodeEnum[T comparable](list []T, name T) byte {
	return byte(slices.Index(list, name) + 1)
}

func appendBytes(b, data []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(data))), data...)
}

// reader decodes fields from a buffer, and remembers whether the input was truncated or invalid.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) varint() int64 {
	v, n := binary.Varint(r.b)
	if n <= 0 {
		r.bad, r.b = true, nil
		return 0
	}
	r.b = r.b[n:]
	return v
}

// int32 reads a number that must fit 32 bits.
func (r *reader) int32() int32 {
	v := r.varint()
	if v < math.MinInt32 || v > math.MaxInt32 {
		r.bad = true
	}
	return int32(v)
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 {
		r.bad, r.b = true, nil
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *reader) next(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.bad, r.b = true, nil
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) byte() byte {
	if b := r.next(1); len(b) == 1 {
		return b[0]
	}
	return 0
}

func (r *reader) bytes() []byte { return r.next(r.uvarint()) }

// decodeEnum returns the list element with the 1-based wire code n. Code 0 means no value, and is valid only for an
// optional field.
func decodeEnum[T any](r *reader, list []T, n byte, optional bool) (name T) {
	switch {
	case n == 0 && optional:
	case n == 0 || int(n) > len(list):
		r.bad = true
	default:
		name = list[n-1]
	}
	return name
}

func decodeReplica(body []byte) (service.PeerMessage, error) {
	r := &reader{b: body}
	var m service.ReplicaMessage
	w := &m.Message
	m.Partition.Topic = string(r.bytes())
	m.Partition.ID = int(r.int32())
	w.Kind = decodeEnum(r, replicaKinds, r.byte(), false)
	w.From, w.To = replica.BrokerID(r.int32()), replica.BrokerID(r.int32())
	w.LeaderEpoch, w.LastEpoch, w.FrameEpoch = r.int32(), r.int32(), r.int32()
	for _, v := range []*int64{&w.Offset, &w.NextOffset, &w.HighWatermark, &w.EpochEnd, &w.LogStartOffset, &w.LogEndOffset} {
		if *v = r.varint(); *v < 0 {
			r.bad = true
		}
	}
	flags := r.byte()
	w.CatchUp, w.Verified, w.Readers = flags&1 != 0, flags&2 != 0, flags&4 != 0
	w.Intact, w.Repaired = flags&8 != 0, flags&16 != 0
	w.Reason = decodeEnum(r, reasons, r.byte(), true)
	w.Seq = r.uvarint()
	w.Failed, w.Detail = string(r.bytes()), string(r.bytes())
	n := r.uvarint()
	// n is the number of batch hashes that follow. Each entry takes at least 11 bytes, so reject a count that cannot fit.
	if n > uint64(len(r.b)/11) {
		r.bad = true
		n = 0
	}
	for range n {
		d := commitlog.FrameDigest{BaseOffset: r.varint(), NextOffset: r.varint(), LeaderEpoch: r.int32()}
		if h := r.next(8); len(h) == 8 {
			d.Hash = binary.BigEndian.Uint64(h)
		}
		w.Digests = append(w.Digests, d)
	}
	if frames := r.bytes(); len(frames) > 0 {
		w.Frames = frames
	}
	if r.bad || len(r.b) > 0 {
		return nil, &FrameError{Reason: "malformed replication message"}
	}
	return m, nil
}
