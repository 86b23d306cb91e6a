package replica

import "logbook/engine/commitlog"

// BrokerID identifies a broker. Valid ids are positive.
type BrokerID int32

// None is the zero BrokerID, used for a partition without a leader.
const None BrokerID = 0

// Kind is the type of a Message.
type Kind string

const (
	// Lead is the message with which a new leader tells its followers to start fetching.
	Lead Kind = "lead"
	// Fetch requests records from the follower's log end offset, and acknowledges all earlier ones.
	Fetch Kind = "fetch"
	// Frames is the fetch response. It carries zero or more frames (encoded record batches) and the high watermark.
	Frames Kind = "frames"
	// Diverging tells the follower that its log diverges from the leader's, and where to truncate.
	Diverging Kind = "diverging"
	// Refused rejects a request; see Reason.
	Refused Kind = "refused"
	// AskDigests asks the leader for the hashes of its batches, so that a follower can compare the two logs by content.
	// The leader replies with a Digests message.
	AskDigests Kind = "ask-sums"
	Digests    Kind = "sums"
)

// Message is a request or response between two replicas of a partition. Most fields apply only to some message kinds.
type Message struct {
	Kind        Kind     `json:"kind"`
	From        BrokerID `json:"from"`
	To          BrokerID `json:"to"`
	LeaderEpoch int32    `json:"epoch"`         // the sender's current leader epoch
	Seq         uint64   `json:"seq,omitempty"` // request sequence number, echoed by the response

	// Offset depends on the kind of message:
	//   - Fetch: the follower's log end offset
	//   - Frames, AskDigests, Digests: the first offset covered
	//   - Refused with OutOfRange or InsideBatch: where a follower with an empty log should start to fetch
	//   - Refused with OldRequest: the highest Seq that the leader has seen from this follower
	Offset int64 `json:"offset"`
	// LastEpoch is, in a fetch request, the leader epoch of the follower's last record, or -1. In a Diverging response,
	// it is the leader's latest epoch that does not exceed the follower's.
	LastEpoch int32  `json:"last_epoch,omitempty"`
	CatchUp   bool   `json:"catch_up,omitempty"` // the fetch is part of a CatchUp or Recover command
	Verified  bool   `json:"verified,omitempty"` // the fetching follower has compared its whole log with the leader's
	Failed    string `json:"failed,omitempty"`   // in a fetch request, the follower's disk error, if any
	// Readers is true in a fetch request if the follower serves consumers (KIP-392). The leader then responds as soon as
	// it has a newer high watermark, even without new records.
	Readers bool `json:"readers,omitempty"`
	// Intact is true in a response if the leader knows of no repair that could have shortened its log.
	// The caller sets it.
	Intact bool `json:"-"`
	// Repaired is true in a response if the follower may have records that a repair has cost the
	// leader. The caller sets it.
	Repaired bool `json:"-"`

	// NextOffset is the offset after the last batch in a fetch response. A follower can also set it in a fetch request,
	// to prefetch from that offset while it is still appending the earlier records.
	NextOffset int64 `json:"next,omitempty"`

	FrameEpoch     int32  `json:"frame_epoch,omitempty"`    // leader epoch of all the Frames
	Frames         []byte `json:"frames,omitempty"`         // the batches in their on-disk encoding
	HighWatermark  int64  `json:"high_watermark,omitempty"` // the sender's; in a request only with Readers
	EpochEnd       int64  `json:"epoch_end,omitempty"`      // Diverging: where LastEpoch ends on the leader
	LogStartOffset int64  `json:"start,omitempty"`          // in a response, the leader's
	LogEndOffset   int64  `json:"end,omitempty"`            // in a response, the leader's

	// Release, if not nil, recycles the memory of Frames. It is optional, and only the last user of
	// the message may call it, once.
	Release func() `json:"-"`

	Digests []commitlog.FrameDigest `json:"sums,omitempty"`
	Reason  Reason                  `json:"reason,omitempty"` // why the leader rejected the request, if it did
	Detail  string                  `json:"detail,omitempty"` // human-readable explanation of a rejection
}

// Reason says why a fetch was refused.
type Reason string

const (
	NotLeading Reason = "not the leader in this epoch"
	NotReplica Reason = "not a replica of this partition"
	OutOfRange Reason = "offset outside the leader's log"
	Behind     Reason = "behind: catch up by command"
	OldRequest Reason = "older than a request seen before"
	NotActive  Reason = "could not be added to the ISR"
	CannotRead Reason = "the leader cannot read its log"
	// InsideBatch means that no batch on the leader starts at the follower's log end offset.
	InsideBatch Reason = "the offset lies within a batch"
)

// Effect is what the state machine asks its caller to do, such as sending a message or writing to disk. Effects must
// be performed in order.
type Effect interface{ effect() }

type (
	// StartEpoch asks the caller to record a new leader epoch in the log, and then to call Replica.Logged with the
	// result.
	StartEpoch struct{ Epoch int32 }
	// Copy asks the caller to append batches fetched from the leader to the local log, and then to call Replica.Logged
	// with the result.
	Copy struct {
		Frames  []byte
		Epoch   int32
		Release func() // if not nil, the caller may call it after the append; see Message.Release
	}
	// Truncate asks the caller to remove the records at and above an offset, and then to call Replica.Logged with the
	// result.
	Truncate struct{ To int64 }
	// Reset asks the caller to empty the log and restart it at an offset, and then to call Replica.Logged with the
	// result.
	Reset struct{ To int64 }
	// Advance asks the caller to raise the log start offset, and then to call Replica.Logged with the result.
	Advance struct{ To int64 }
	// Compare asks the caller to check the hashes of the leader's batches against the local log, and then to call
	// Replica.Compared with the result.
	Compare struct {
		From    int64
		Digests []commitlog.FrameDigest
	}
	// Send delivers a message.
	Send struct{ Message Message }
	// SendFrames sends a fetch response. The caller first reads up to Max bytes of batches from the log, between
	// Message.Offset and Message.LogEndOffset, and sets the message's Frames, FrameEpoch and NextOffset.
	SendFrames struct {
		Message Message
		Max     int
	}
	// SendDigests asks the caller to add the hashes of up to Max batches, starting at Message.Offset, to the message and
	// send it.
	SendDigests struct {
		Message Message
		Max     int
	}
	// Propose asks the controller to change the ISR, like Kafka's AlterPartition request. Call Replica.Assign if the
	// change succeeds, or Replica.Rejected if it fails.
	Propose struct{ Assignment Assignment }
	// Done reports the result of a write.
	Done struct {
		ID  uint64
		Err error
	}
	// Finished reports the result of a CatchUp or Recover command.
	Finished struct {
		ID  uint64
		Err error
	}
)

func (StartEpoch) effect()  {}
func (Copy) effect()        {}
func (Truncate) effect()    {}
func (Reset) effect()       {}
func (Advance) effect()     {}
func (Compare) effect()     {}
func (Send) effect()        {}
func (SendFrames) effect()  {}
func (SendDigests) effect() {}
func (Propose) effect()     {}
func (Done) effect()        {}
func (Finished) effect()    {}
