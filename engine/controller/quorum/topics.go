package quorum

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// CreateTopic starts creating a topic. The unfenced brokers create their partition logs before the
// topic is committed to the metadata log, so that a log that is missing later is known to be lost.
func (c *Controller) CreateTopic(now time.Time, id uint64, spec controller.TopicSpec) []controller.Effect {
	c.beginInput(now)
	c.afterRegistration(func() { c.createTopic(spec, controller.CreateTries, c.commandDone(id)) })
	return c.takeEffects()
}

func (c *Controller) commandDone(id uint64) func(error) {
	return func(err error) { c.emit(controller.Done{ID: id, Err: err}) }
}

// afterRegistration delays fn until all brokers are unfenced, so that a topic created during startup is spread over
// the whole cluster. It stops waiting when the controller has been active for one session timeout.
func (c *Controller) afterRegistration(fn func()) {
	if c.active == nil {
		fn()
		return
	}
	c.active.waiting = append(c.active.waiting, fn)
	c.runWaiting()
}

func (c *Controller) runWaiting() {
	o := c.active
	if len(o.waiting) == 0 {
		return
	}
	missing := slices.ContainsFunc(c.brokers(), func(id replica.BrokerID) bool { return !o.proposed.Usable(id) })
	if missing && c.now.Before(o.activeSince.Add(c.sessionTimeout())) {
		return
	}
	waiting := o.waiting
	o.waiting = nil
	for _, do := range waiting {
		do()
	}
}

func (c *Controller) createTopic(spec controller.TopicSpec, tries int, done func(error)) {
	if c.active == nil {
		done(&controller.NoControllerError{Known: c.ControllerID()})
		return
	}
	if err := controller.CheckTopic(c.active.proposed, spec); err != nil {
		done(err)
		return
	}
	again := func(err error) {
		if _, busy := errors.AsType[*controller.BusyError](err); busy && tries > 1 {
			c.createTopic(spec, tries-1, done)
			return
		}
		done(err)
	}
	c.createPartitions(spec.Name, 0, spec.Partitions, spec.Replication, spec.Replicas, again,
		func(image *metadata.Image, placed []replica.Assignment) ([]metadata.Record, error) {
			return controller.TopicRecords(image, spec, placed)
		})
}

// ChangeTopic starts an admin request that changes a topic's settings, adds partitions or deletes the topic.
func (c *Controller) ChangeTopic(now time.Time, id uint64, change controller.TopicChange) []controller.Effect {
	c.beginInput(now)
	c.afterRegistration(func() {
		c.changeTopic(change, func(err error) {
			if err == nil {
				c.pruneEligible(change.Name, func(err error) {
					c.recoverTopic(change.Name, func() { c.commandDone(id)(err) })
				})
				return
			}
			c.commandDone(id)(err)
		})
	})
	return c.takeEffects()
}

// pruneEligible forgets the eligible replicas that a lower min.insync.replicas has made unnecessary. A
// partition keeps them until its leader is healthy, because one of them may have to take over.
func (c *Controller) pruneEligible(name string, done func(error)) {
	c.proposeChange(func(image *metadata.Image) ([]metadata.Record, error) {
		all, err := controller.Settle(image, name, c.cfg.MinInSync)
		delete(c.active.staleEligible, name)

		var ready []metadata.Record
		for _, r := range all {
			p := controller.Partition{Topic: name, ID: r.Partition.Partition}
			if c.isHealthy(r.Partition.Assignment.Leader, p) {
				ready = append(ready, r)
			} else {
				c.active.staleEligible[name] = true
			}
		}
		return ready, err
	}, done)
}

func (c *Controller) changeTopic(change controller.TopicChange, done func(error)) {
	if c.active == nil {
		done(&controller.NoControllerError{Known: c.ControllerID()})
		return
	}
	r, err := change.Record(c.active.proposed)
	if err != nil {
		done(err)
		return
	}
	from := len(c.active.proposed.Topic(change.Name).Partitions)
	c.createPartitions(change.Name, from, max(from, r.Partitions), r.Replication, change.Replicas, done,
		func(image *metadata.Image, placed []replica.Assignment) ([]metadata.Record, error) {
			now, err := change.Record(image)
			if err != nil {
				return nil, err
			}
			out := image.RecordsFor(now)
			if len(image.Topic(change.Name).Partitions) != from {
				return nil, &controller.BusyError{Topic: change.Name}
			}
			for i, a := range placed {
				a.LeaderEpoch = now.Epoch
				out = append(out, controller.Assigned(now.ID, controller.Partition{Topic: change.Name, ID: from + i}, a))
			}
			return out, nil
		})
}

// createPartitions assigns replicas to a range of new partitions and asks the brokers to create the logs. It then
// commits the metadata records that buildRecords returns. An unreachable broker is left out of the ISR, and creates
// its logs when it is back online.
func (c *Controller) createPartitions(
	name string, from, to, replication int, wanted controller.Replicas, done func(error),
	buildRecords func(*metadata.Image, []replica.Assignment) ([]metadata.Record, error),
) {
	place := func(image *metadata.Image) ([]replica.Assignment, error) {
		return controller.PlaceAlive(image, c.brokers(), name, from, to, replication, wanted)
	}
	placed, err := place(c.active.proposed)
	if err != nil {
		done(err)
		return
	}
	incarnation := controller.Incarnation(c.active.proposed, name)
	inSync := func(a replica.Assignment) []replica.BrokerID { return a.ISR }
	brokers, parts := controller.ReplicasByBroker(from, placed, inSync)
	var away []replica.BrokerID
	finish := func() {
		c.proposeChange(func(image *metadata.Image) ([]metadata.Record, error) {
			for i := range placed {
				a := &placed[i]
				isDown := func(id replica.BrokerID) bool { return !image.Usable(id) || slices.Contains(away, id) }
				a.ISR = slices.DeleteFunc(a.ISR, isDown)
				if len(a.ISR) == 0 {
					return nil, &controller.BusyError{Topic: name}
				}
				if !slices.Contains(a.ISR, a.Leader) {
					inISR := func(id replica.BrokerID) bool { return slices.Contains(a.ISR, id) }
					a.Leader = a.Replicas[slices.IndexFunc(a.Replicas, inISR)]
				}
			}
			records, err := buildRecords(image, placed)
			// Fail if a topic of this name was deleted in the meantime, because that deletion also removed the new partition
			// logs.
			if err == nil && controller.Incarnation(image, name) != incarnation {
				return nil, &controller.BusyError{Topic: name}
			}
			return records, err
		}, done)
	}
	left, problem, version := len(brokers), error(nil), controller.NextVersion(c.active.proposed, name)
	if left == 0 {
		finish()
		return
	}
	for _, b := range brokers {
		c.createReplicas(b, name, parts[b], version, func(err error) {
			_, unreachable := errors.AsType[*controller.UnreachableError](err)
			if unreachable && inSyncWithout(placed, append(away, b)) {
				away = append(away, b)
			} else if err != nil && problem == nil {
				problem = fmt.Errorf("broker %d: creating replicas of %q: %w", b, name, err)
			}
			left--
			if left > 0 {
				return
			}
			if problem == nil {
				finish()
				return
			}
			if c.active != nil {
				// Validate the request again. If a concurrent topic change has made it invalid, report that error instead of the
				// broker's.
				if _, err := buildRecords(c.active.proposed, placed); err != nil {
					problem = err
				}
			}
			done(problem)
		})
	}
}

// inSyncWithout reports whether every partition's ISR would still be non-empty after removing the given brokers.
func inSyncWithout(placed []replica.Assignment, away []replica.BrokerID) bool {
	return !slices.ContainsFunc(placed, func(a replica.Assignment) bool { return len(without(a.ISR, away)) == 0 })
}

func (c *Controller) createReplicas(b replica.BrokerID, name string, parts []int, version int64, done func(error)) {
	if b == c.cfg.ID {
		c.createLocalReplicas(name, parts, version, done)
		return
	}
	c.sendRequest(b, c.cfg.RequestTimeout, func(id uint64) controller.Message {
		return controller.CreateReplicas{ID: id, Topic: name, Partitions: parts, Version: version}
	}, func(reply controller.Message, failed string) {
		if r, ok := reply.(controller.ReplicasCreated); ok {
			done(r.Failure(name))
		} else {
			done(&controller.UnreachableError{Broker: b, Why: failed})
		}
	})
}
