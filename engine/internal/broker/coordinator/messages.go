package coordinator

import (
	"time"

	"logbook/engine/failure"
)

// Message is an inter-broker request or response about groups or transactions. Its wire encoding is in engine/internal/broker/peer.
type Message interface{ PeerMessage() }

// GroupsRequest asks a broker for the groups that it coordinates.
type GroupsRequest struct {
	ID     uint64  `json:"id"`
	Rewind *Rewind `json:"rewind,omitempty"` // asks for a rewind instead
}

// GroupsResponse is the response to a GroupsRequest.
type GroupsResponse struct {
	ID    uint64   `json:"id"`
	Names []string `json:"names"`
	// Code and Err say why Names is incomplete.
	Code failure.Code `json:"code,omitempty"`
	Err  string       `json:"error,omitempty"`
	// Rewind answers GroupsRequest.Rewind. Package server recognizes a release before 1.6.0 by its absence.
	Rewind *Rewound `json:"rewind,omitempty"`
}

// Rewound is the outcome of a Rewind.
type Rewound struct {
	Ahead bool         `json:"ahead,omitempty"` // a group was beyond Rewind.End
	All   bool         `json:"all,omitempty"`   // Rewind.More was covered too; release 1.7.0 ignores that field
	Code  failure.Code `json:"code,omitempty"`
	Err   string       `json:"error,omitempty"`
}

// GroupRequest asks a broker to describe a group that it coordinates.
type GroupRequest struct {
	ID   uint64 `json:"id"`
	Name string `json:"name"`
}

// GroupResponse is the response to a GroupRequest.
type GroupResponse struct {
	ID    uint64           `json:"id"`
	Group GroupDescription `json:"group"`
	Code  failure.Code     `json:"code,omitempty"`
	Err   string           `json:"error,omitempty"`
}

// ShareStateRequest reads a share partition's state from the group coordinator. If the Next field is set, the request
// is a compare-and-swap: it stores the new state only if the current version equals the Was field.
type ShareStateRequest struct {
	ID        uint64             `json:"id"`
	Group     string             `json:"group"`
	Partition Partition          `json:"of"`
	Was       int64              `json:"was,omitempty"` // expected version; -1 if no state is expected
	Next      *OffsetAndMetadata `json:"next,omitempty"`
}

// ShareStateResponse is the response to a ShareStateRequest.
type ShareStateResponse struct {
	ID         uint64            `json:"id"`
	Version    int64             `json:"version"` // version of State; -1 if there is none
	State      OffsetAndMetadata `json:"state"`
	Superseded bool              `json:"superseded,omitempty"`
	Code       failure.Code      `json:"code,omitempty"`
	Err        string            `json:"error,omitempty"`
}

// TransactionCheck asks a transaction coordinator whether a partition or a consumer group is part of the producer's
// open transaction. To ask about a group, leave Partition nil.
type TransactionCheck struct {
	ID            uint64     `json:"id"`
	Transactional string     `json:"transactional_id"`
	Producer      Producer   `json:"producer"`
	Partition     *Partition `json:"of,omitempty"`
	Group         string     `json:"group,omitempty"`
	// Add, if set, lists partitions and groups to add to the transaction before the check (KIP-890).
	Add *participants `json:"add,omitempty"`
	// Identify asks instead for the transactional ID that Producer.ID belongs to.
	Identify bool `json:"identify,omitempty"`
}

// participants are partitions and groups that take part in a transaction.
type participants struct {
	Partitions []Partition `json:"partitions,omitempty"`
	Groups     []string    `json:"groups,omitempty"`
}

// TransactionChecked is the response to a TransactionCheck.
type TransactionChecked struct {
	ID     uint64       `json:"id"`
	Number int64        `json:"number"` // the producer's transaction counter, which increases with each transaction
	Code   failure.Code `json:"code,omitempty"`
	Err    string       `json:"error,omitempty"`
	Reason string       `json:"reason,omitempty"` // error reason: "busy", "fenced", "unknown_producer" or "state"

	// Transactional and Began answer TransactionCheck.Identify. They are empty if the producer has no unfinished transaction.
	Transactional string    `json:"transactional_id,omitempty"`
	Began         time.Time `json:"began,omitzero"`
}

// TransactionEnd carries a commit or abort marker to a partition's leader or, if Partition is nil, to a group's
// coordinator.
type TransactionEnd struct {
	ID               uint64     `json:"id"`
	Producer         Producer   `json:"producer"`
	Number           int64      `json:"number"`
	Commit           bool       `json:"commit"`
	CoordinatorEpoch int32      `json:"coordinator_epoch"` // unused
	Partition        *Partition `json:"of,omitempty"`
	LeaderEpoch      int32      `json:"epoch,omitempty"` // expected leader epoch of Partition
	Group            string     `json:"group,omitempty"`
}

// TransactionEnded is the response to a TransactionEnd.
type TransactionEnded struct {
	ID   uint64       `json:"id"`
	Code failure.Code `json:"code,omitempty"`
	Err  string       `json:"error,omitempty"`
}

func (GroupsRequest) PeerMessage()      {}
func (GroupsResponse) PeerMessage()     {}
func (GroupRequest) PeerMessage()       {}
func (GroupResponse) PeerMessage()      {}
func (ShareStateRequest) PeerMessage()  {}
func (ShareStateResponse) PeerMessage() {}
func (TransactionCheck) PeerMessage()   {}
func (TransactionChecked) PeerMessage() {}
func (TransactionEnd) PeerMessage()     {}
func (TransactionEnded) PeerMessage()   {}

// encodeError converts an error to the code and message of an inter-broker response. fault.From converts them back.
func (s *Coordinator) encodeError(err error) (failure.Code, string) {
	if err == nil {
		return "", ""
	}
	e := s.host.AsError(err)
	return e.Code, e.Message
}
