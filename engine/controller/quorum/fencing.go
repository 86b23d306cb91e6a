package quorum

import (
	"slices"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// After a restart of the whole cluster, the metadata still shows every broker as unfenced. Fencing
// them one at a time would pass each partition on to brokers that are gone too, and leave an
// arbitrary one, perhaps down or damaged, as its last ISR member. So after such a cold start they
// are fenced together, and a partition that loses its whole ISR keeps every member electable.

func (c *Controller) fencing() controller.Fencing {
	return controller.Fencing{DefaultMinISR: c.cfg.MinInSync}
}

// mustDelayRegistration reports whether the whole cluster may have restarted, but some broker has yet
// to show whether it has. A new controller knows that within one session timeout.
func (c *Controller) mustDelayRegistration() bool {
	o := c.active
	unknown := func(id replica.BrokerID) bool {
		return o.brokerEpochs[id] == 0 && o.proposed.Usable(id) && !c.now.After(o.sessions[id])
	}
	return o.coldStart && slices.ContainsFunc(o.proposed.Brokers(), unknown)
}

// fenceFailed fences the brokers that have restarted or whose session has expired, except for one
// that the caller is about to register.
func (c *Controller) fenceFailed(registering replica.BrokerID) {
	o := c.active
	var failed []replica.BrokerID
	for _, id := range o.proposed.Brokers() {
		if !o.proposed.Usable(id) {
			continue
		}
		if c.now.After(o.sessions[id]) || o.hasRestarted(id) && !c.mustDelayRegistration() {
			failed = append(failed, id)
		}
	}

	if o.coldStart && len(failed) > 1 {
		c.proposeChange(func(image *metadata.Image) ([]metadata.Record, error) {
			return removeFailedLeaders(image, failed)
		}, func(error) {})
	}
	for _, id := range failed {
		if id == registering {
			continue
		}
		c.proposeChange(func(image *metadata.Image) ([]metadata.Record, error) {
			return c.fencing().FenceBroker(image, id)
		}, func(error) {})
	}
}

// removeFailedLeaders removes the leader of each partition whose ISR members have all failed.
func removeFailedLeaders(image *metadata.Image, failed []replica.BrokerID) ([]metadata.Record, error) {
	survives := func(id replica.BrokerID) bool { return !slices.Contains(failed, id) }

	var out []metadata.Record
	for p, a := range image.Assignments() {
		if a.Leader == replica.None || len(a.ISR) == 1 || slices.ContainsFunc(a.ISR, survives) {
			continue
		}
		epoch, err := controller.NextEpoch(a.LeaderEpoch)
		if err != nil {
			return nil, err
		}

		a.Version++
		a.Leader = replica.None
		a.LeaderEpoch = epoch
		out = append(out, controller.Assigned(image.Topic(p.Topic).ID, p, a))
	}
	return out, nil
}

// unfence unfences a broker, and elects it wherever that needs no comparison of logs.
func (c *Controller) unfence(id replica.BrokerID, unusable []controller.Partition) {
	o := c.active
	excluded := slices.Clone(unusable)
	for p, a := range o.proposed.Assignments() {
		if c.isContested(a) {
			excluded = append(excluded, p)
			o.electAt = c.now
		}
	}

	c.proposeChange(func(image *metadata.Image) ([]metadata.Record, error) {
		return c.fencing().UnfenceBroker(image, id, excluded)
	}, func(error) {})
}
