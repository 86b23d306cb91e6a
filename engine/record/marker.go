package record

import (
	"encoding/binary"
	"time"
)

// Marker is a transaction marker: the control record that commits or aborts a producer's transaction in one partition.
// The leader writes it on behalf of the transaction coordinator (KIP-98).
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	Commit           bool // false means abort
	CoordinatorEpoch int32
}

// Control record types. A marker's key holds a version and the type; its value holds a version and the coordinator
// epoch.
const (
	markerAbort  = 0
	markerCommit = 1
)

// AppendFrame encodes the marker as a Kafka control batch (message format v2) and appends it to dst.
func (m Marker) AppendFrame(dst []byte, at time.Time) ([]byte, error) {
	kind := uint16(markerAbort)
	if m.Commit {
		kind = markerCommit
	}
	be := binary.BigEndian
	r := Record{Key: be.AppendUint16(make([]byte, 2), kind), Value: be.AppendUint32(make([]byte, 2), uint32(m.CoordinatorEpoch))}
	return V2.AppendFrames(dst, []Record{r}, Encoding{
		Timestamp: at, Producer: &Producer{ID: m.ProducerID, Epoch: m.ProducerEpoch, BaseSequence: -1}, Transactional: true, control: true,
	})
}

// Marker decodes f as a transaction marker. ok is false if f is not a commit or abort marker.
func (f Frame) Marker() (m Marker, ok bool) {
	if !f.Attributes.Control() || !f.Attributes.Transactional() {
		return Marker{}, false
	}
	f.Attributes &^= controlFlag // clear the control flag, because the iterator skips control batches
	var it Iterator
	it.Reset(f)
	if !it.Next() {
		return Marker{}, false
	}
	be, r := binary.BigEndian, it.Record()
	if len(r.Key) < 4 || len(r.Value) < 6 {
		return Marker{}, false
	}
	kind := be.Uint16(r.Key[2:])
	return Marker{
		ProducerID: f.ProducerID, ProducerEpoch: f.ProducerEpoch, Commit: kind == markerCommit, CoordinatorEpoch: int32(be.Uint32(r.Value[2:])),
	}, kind == markerAbort || kind == markerCommit
}
