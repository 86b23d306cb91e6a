package quorum

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/candidates"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/replica"
)

// Failover rejects an admin's request for a manual leader election, because this controller elects
// leaders automatically. The error names the leader, or says why each replica cannot lead.
func (c *Controller) Failover(now time.Time, id uint64, p controller.Partition) []controller.Effect {
	c.beginInput(now)
	done := c.commandDone(id)

	a, ok := c.image.Assignment(p)
	switch {
	case c.active == nil:
		done(&controller.NoControllerError{Known: c.ControllerID()})
	case !ok:
		done(&controller.UnknownPartitionError{Partition: p})
	case a.Leader != replica.None && !c.hasFailedLeader(p, a):
		done(&controller.LeaderStillAvailableError{Partition: p, Leader: a.Leader})
	default:
		c.diagnose(p, a, done)
	}
	return c.takeEffects()
}

// Elect runs an administrator's election. An unclean one picks the most complete log among the
// running replicas, also to replace a leader that cannot open its log.
func (c *Controller) Elect(now time.Time, id uint64, e controller.Election) []controller.Effect {
	if c.active == nil {
		return c.Change(now, id, e.Records)
	}
	p := e.Partition
	a, ok := c.active.proposed.Assignment(p)
	offline := a.Leader == replica.None || e.Unclean && c.hasFailedLeader(p, a)
	if !ok || !offline {
		return c.Change(now, id, e.Records)
	}

	c.beginInput(now)
	if e.Unclean {
		r := &recovery{waitUntil: c.registrationDeadline(), groupsAt: e.GroupsAt}
		c.compareLogs(p, r, true, func(err error) {
			c.emit(controller.Done{ID: id, Failover: r.result, Err: err})
		})
		return c.takeEffects()
	}

	done := c.commandDone(id)
	c.diagnose(p, a, func(err error) {
		done(&failure.Error{
			Code:    failure.Unavailable,
			Message: err.Error(),
			Err:     &controller.PreferredLeaderError{Partition: p, Broker: a.Replicas[0]},
		})
	})
	return c.takeEffects()
}

// diagnose explains an outage. It asks the replicas only if a heartbeat has reported a problem.
func (c *Controller) diagnose(p controller.Partition, a replica.Assignment, done func(error)) {
	readable := logReports{}
	for _, id := range slices.DeleteFunc(slices.Clone(a.Replicas), c.active.isFenced) {
		if c.isUnusable(id, p) {
			c.askLogs(p, func(logs logReports, _ bool) { done(c.explainOutage(p, a, logs)) })
			return
		}
		readable[id] = controller.ReportReply{}
	}
	done(c.explainOutage(p, a, readable))
}

// explainOutage returns an error that says why no replica can be elected, and what to do.
func (c *Controller) explainOutage(
	p controller.Partition, a replica.Assignment, logs logReports,
) error {
	if logs.isReadable(a.Leader) && len(candidates.All(a)) == 1 {
		return &controller.LeaderStillAvailableError{Partition: p, Leader: a.Leader}
	}

	reasons := map[replica.BrokerID]string{}
	var list []string
	for _, id := range slices.Sorted(slices.Values(a.Replicas)) {
		reasons[id] = describeReplica(a, id, logs)
		list = append(list, fmt.Sprintf("broker %d (%s)", id, reasons[id]))
	}

	state := "no leader"
	if a.Leader != replica.None {
		state = "no healthy leader"
	}
	return &failure.Error{
		Code: failure.NoEligible,
		Message: fmt.Sprintf("controller: %s has %s, and no replica can be elected: %s; %s",
			p, state, strings.Join(list, ", "), c.advise(p, a, logs)),
		Err: &controller.NoEligibleReplicaError{Partition: p, Leader: a.Leader, Reasons: reasons},
	}
}

func describeReplica(a replica.Assignment, id replica.BrokerID, logs logReports) string {
	switch {
	case logs[id].Err != "" && logs.holdsNothing(id):
		return "its log is missing"
	case logs[id].Err != "":
		return logs[id].Err
	case logs[id].Repaired:
		return "a repair gave up some of its records"
	case !candidates.Has(a, id):
		return "not in sync: it may lack acknowledged records"
	case slices.Contains(a.Restarted, id):
		return "restarted, and may have lost records that were not fsynced"
	case logs.hasAnswered(id):
		return "running, and waiting for the election"
	case slices.Contains(a.ISR, id):
		return "in the ISR, but sends no heartbeats"
	}
	return "has all acknowledged records, but sends no heartbeats"
}

// advise names the brokers to start, and the step that ends an outage without them.
func (c *Controller) advise(p controller.Partition, a replica.Assignment, logs logReports) string {
	down := slices.DeleteFunc(candidates.All(a), logs.hasAnswered)
	if len(down) == 0 || logs.best(a) == replica.None { // any replica is better than none
		down = slices.DeleteFunc(slices.Clone(a.Replicas), logs.hasAnswered)
	}
	slices.Sort(down)

	var names []string
	for _, id := range down {
		names = append(names, fmt.Sprint("broker ", id))
	}
	step := "to accept a loss of records, " + c.lastResort(p, a, logs)
	if len(names) == 0 {
		return step
	}
	return fmt.Sprintf("start %s; or, %s", strings.Join(names, " and "), step)
}

// lastResort returns the step that keeps the most records of the running replicas.
func (c *Controller) lastResort(p controller.Partition, a replica.Assignment, logs logReports) string {
	all := slices.Concat(a.ISR, candidates.All(a), a.Replicas)
	corrupt := slices.IndexFunc(all, logs.needsRepair)
	best := logs.best(a)
	recreate := fmt.Sprintf("run `logbook recover %s %d --replica %d`", p.Topic, p.ID, a.ISR[0])

	// Stopping the broker would otherwise hand the partition to a replica with fewer records.
	var first string
	if t := c.image.Topic(p.Topic); t != nil && t.Settings.Unclean() {
		first = "unset unclean.leader.election.enable, then "
	}

	switch {
	case logs[a.Leader].Repaired:
		return first + fmt.Sprintf("delete the partition's file %s on broker %d, and restart it",
			disk.RepairMarker, a.Leader)
	case corrupt >= 0 && (all[corrupt] == a.Leader || logs[best].LogEndOffset == 0):
		return first + fmt.Sprintf("stop broker %d and run `logbook repair` on its data", all[corrupt])
	case best != replica.None:
		return fmt.Sprintf("run `logbook failover %s %d --unclean`, as in %q in docs/runbooks.md",
			p.Topic, p.ID, "Unclean election")
	case len(logs) < len(a.Replicas):
		return "start those whose disks are gone with an empty data directory, and " + recreate
	}
	return recreate
}
