package coordinator

import (
	"slices"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// protocol identifies a group membership protocol. All members of a group must use the same one, except that classic
// and KIP-848 members can be mixed.
type protocol int

const (
	nativeProtocol protocol = iota
	classicProtocol
	consumerProtocol // KIP-848
	shareProtocol    // KIP-932
)

// ErrOtherProtocol is returned if a request's group protocol is incompatible with that of the current members.
var ErrOtherProtocol = fault.New(failure.BadRequest, fault.InconsistentGroupProtocol,
	"service: the group has members that use a different group protocol; stop them first, or use the same protocol")

// checkProtocol returns ErrOtherProtocol if the group has members that use none of the allowed protocols.
func (h *hostedGroup) checkProtocol(allowed ...protocol) error {
	for other, idle := range [...]bool{
		nativeProtocol: len(h.nativeMembers()) == 0, classicProtocol: h.classic.Idle(), consumerProtocol: h.consumer.Idle(), shareProtocol: h.share.Idle(),
	} {
		if !idle && !slices.Contains(allowed, protocol(other)) {
			return ErrOtherProtocol
		}
	}
	return nil
}

// hasKafkaMembers reports whether the group has members that use a Kafka group protocol (classic, KIP-848 or share),
// as opposed to Logbook's native protocol.
func (h *hostedGroup) hasKafkaMembers() bool {
	return !h.classic.Idle() || !h.consumer.Idle() || !h.share.Idle()
}
