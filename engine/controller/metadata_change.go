package controller

import (
	"fmt"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
)

// AgreementError reports that the configured controller type does not support users, ACLs or other metadata that all
// brokers must agree on.
type AgreementError struct{ Controller string }

func (e *AgreementError) Error() string {
	return fmt.Sprintf("controller: the %s controller does not support users, ACLs, quotas or dynamic broker and group settings; use quorum or manual",
		e.Controller)
}

func (*AgreementError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.UnsupportedVersion
}

// Change calls make with the latest metadata image and commits the records that it returns. It fails if this broker is
// not the controller.
func (m *Manual) Change(now time.Time, id uint64, make func(*metadata.Image) ([]metadata.Record, error)) []Effect {
	m.beginInput(now)
	done := func(err error) { m.emit(Done{ID: id, Err: err}) }
	if m.ownsLog() {
		m.enqueueChange(&change{done: done, build: make})
	} else {
		done(&BrokerError{fmt.Sprintf("this broker is not the controller; send the request to broker %d", m.cfg.At)})
	}
	return m.takeEffects()
}

// Change rejects every metadata change, such as a new user or ACL, because this controller has no shared metadata log.
// It answers after the queued topic updates, so that a caller can wait for those that peers have announced.
func (c *FirstAlive) Change(now time.Time, id uint64, _ func(*metadata.Image) ([]metadata.Record, error)) []Effect {
	c.beginInput(now)
	c.enqueueUpdate(&topicUpdate{id: id, build: func() (*metadata.TopicRecord, error) {
		return nil, &AgreementError{c.Name()}
	}})
	return c.takeEffects()
}
