package server

import (
	"errors"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/service"
)

// A broker works with peers of release 1.6.0 and later. The handshake of 1.6.0 is the same as that
// of 1.5.19, so a broker tells them apart with a request that changes nothing: the check of a rewind
// in no partition. Only 1.6.0 and later put a Rewind in the response.
//
// A peer counts as current until it has answered otherwise, so a lost message never shuts one out.

// releaseProbeID is the ID of that request. The service numbers its own from 1.
const releaseProbeID = 0

var errOldPeer = errors.New("the peer runs a release before 1.6.0; " +
	"upgrade every broker to 1.6.0 first, or stop them all and upgrade them together")

// probeRelease asks for the peer's release. It follows each new connection in either direction,
// because the request and its response need both, and the peer may have been upgraded.
func (l *link) probeRelease() {
	l.oldPeer.Store(false)
	_ = l.send(coordinator.GroupsRequest{ID: releaseProbeID, Rewind: &coordinator.Rewind{Check: true}})
}

// noteRelease sets l.oldPeer if m is the response to probeRelease.
func (l *link) noteRelease(m service.PeerMessage) {
	r, ok := m.(coordinator.GroupsResponse)
	if !ok || r.ID != releaseProbeID {
		return
	}

	old := r.Rewind == nil
	if wasOld := l.oldPeer.Swap(old); old && !wasOld {
		l.b.cfg.Logger.Error("refusing a peer", "broker", l.b.cfg.ID, "peer", l.peer, "error", errOldPeer)
		l.b.service.Lost(l.peer, errOldPeer.Error())
	}
}
