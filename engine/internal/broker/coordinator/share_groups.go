package coordinator

import (
	"logbook/engine/group"
	"logbook/engine/metadata"
)

// This file manages share group membership (KIP-932).

// HeartbeatShare handles a share group heartbeat. Members also use heartbeats to join and leave the group.
//
// Errors: ErrOtherProtocol, NotCoordinator, BadRequest, Unavailable, or any error from group.Share.Heartbeat.
func (s *Coordinator) HeartbeatShare(name string, q group.ShareHeartbeat, done func(group.ConsumerReply, error)) {
	s.withGroup(name, q.Epoch == 0, func(h *hostedGroup, err error) {
		if err == nil {
			err = h.checkProtocol(shareProtocol)
		}
		if err != nil {
			done(group.ConsumerReply{}, err)
			return
		}
		opt := s.groupOptions(name, metadata.ShareSession, metadata.ShareHeartbeats, group.ConsumerOptions{})
		r, err := h.share.Heartbeat(s.now(), topicCatalog{s.host.Image()}, opt, q)
		h.logRebalance()
		h.scheduleShare()
		done(r, err)
	})
}

// scheduleShare sets a timer for the share group's next session timeout.
func (h *hostedGroup) scheduleShare() {
	h.resetTimer(&h.shareTimer, h.share.Next(), func() {
		h.share.Tick(h.sh.s.now(), topicCatalog{h.sh.s.host.Image()})
		h.logRebalance()
		h.scheduleShare()
	})
}

// ShareGroup describes a share group.
type ShareGroup struct {
	State   group.State
	Epoch   int32
	Members []group.ShareMember
}

// DescribeShare describes a share group that this broker coordinates.
//
// Errors: ErrNoGroup (also for a group of another type), NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) DescribeShare(name string, done func(ShareGroup, error)) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		var d ShareGroup
		if err == nil {
			if h := sh.groups[name]; h == nil || !h.isShared() {
				err = ErrNoGroup
			} else {
				d = ShareGroup{State: h.share.State(), Epoch: h.share.Epoch(), Members: h.share.Members()}
			}
		}
		done(d, err)
	})
}

// isShared reports whether this is, or was, a share group.
func (h *hostedGroup) isShared() bool {
	if h.share.Epoch() > 0 || h.shared {
		return true
	}
	for _, at := range h.committed {
		if at.Note.Version > 0 {
			return true
		}
	}
	return false
}
