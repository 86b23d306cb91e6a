package controller

import (
	"fmt"
	"time"

	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// The broker that owns the metadata log may come back with an empty disk, or with an old copy of the
// log. Its metadata would then make the other brokers delete records. So they reject a snapshot that
// has forgotten one of their topics, and tell the owner, which refuses all changes from then on.
//
// Cluster IDs cannot show this, because the replacement of the owner's disk makes a new one.

// checkSnapshot returns an error if the owner's snapshot is older than this broker's own metadata.
func (m *Manual) checkSnapshot(own, snapshot *metadata.Image) error {
	m.forgotten = nil
	for _, name := range own.Topics() {
		if t := own.Topic(name).Record(); hasForgotten(snapshot, t) {
			m.forgotten = t
			return fmt.Errorf("it is older than this broker's, and lacks version %d of topic %q",
				t.Version, name)
		}
	}
	return nil
}

// checkForgotten stops the owner if another broker knows more of a topic than it does. t may be nil.
func (m *Manual) checkForgotten(from replica.BrokerID, t *metadata.TopicRecord) {
	if t == nil || !m.ownsLog() || m.outdated != nil || !hasForgotten(m.image, t) {
		return
	}

	m.outdated = &BrokerError{fmt.Sprintf("the metadata log of broker %d is empty or old: "+
		"it lacks version %d of topic %q, which broker %d has; "+
		`stop broker %[1]d, and follow "Lost disk without the quorum controller" in docs/runbooks.md`,
		m.cfg.ID, t.Version, t.Name, from)}
	m.emit(Warn{m.outdated.Error()})
}

// hasForgotten reports whether an image has neither a topic's record nor one that can have followed it.
func hasForgotten(image *metadata.Image, t *metadata.TopicRecord) bool {
	latest := image.Predecessor(t.Name)
	if live := image.Topic(t.Name); live != nil {
		latest = live.Record()
	}

	switch {
	case latest == nil:
		return true
	case latest.Name != t.Name: // the summary of the oldest tombstones
		return latest.Version <= t.Version
	case latest.ID == t.ID:
		return latest.Version < t.Version
	default: // a topic that is created again starts above its predecessor
		return latest.Version <= t.Version || latest.Epoch <= t.Epoch
	}
}

// Problem returns why this controller refuses all changes, or "" if it does not.
func (m *Manual) Problem() string {
	if m.outdated == nil {
		return ""
	}
	return m.outdated.Error()
}

// confirmMetadata notes that the owner has answered a heartbeat with the version that this broker
// has. It counts from when the heartbeat was sent, since the answer may have waited through a pause.
func (m *Manual) confirmMetadata(from replica.BrokerID, q HeartbeatAck) {
	owner := m.health.state[m.cfg.At]
	if owner == nil || from != m.cfg.At || m.applied == 0 || q.Version != m.applied {
		return
	}

	if sent, ok := owner.sent[q.Seq]; ok {
		m.currentUntil = sent.Add(time.Duration(m.cfg.FailAfter) * m.cfg.HealthEvery)
	}
}

// forever is later than any clock.
var forever = time.Unix(1<<40, 0)

// CurrentUntil returns until when this broker's metadata counts as current. It is zero if the
// metadata has not been confirmed since the start.
func (m *Manual) CurrentUntil() time.Time {
	if m.ownsLog() && m.outdated == nil {
		return forever
	}
	return m.currentUntil
}
