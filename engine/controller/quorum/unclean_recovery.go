package quorum

import (
	"cmp"
	"slices"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// This file implements unclean recovery (KIP-966). It is needed when all replicas that could lead a partition have
// restarted, and so may have lost records that were not fsynced. The active controller waits until they are all back,
// asks the running replicas for their log end offsets, and elects the most complete log. No record is lost if one of
// the restarted replicas kept its whole log. With unclean.leader.election.enable, the controller does not wait.

// recoverPartitions elects leaders for partitions that have none because their eligible replicas restarted and may
// have lost records. It waits until all those replicas are running, unless the topic allows unclean elections, and
// then picks the most complete log.
func (c *Controller) recoverPartitions() {
	o := c.active
	for p, a := range o.proposed.Assignments() {
		if a.Leader != replica.None || len(a.Restarted) == 0 || o.recovering[p] {
			continue
		}
		incomplete := slices.ContainsFunc(slices.Concat(a.ISR, a.Eligible, a.Restarted), func(id replica.BrokerID) bool { return !o.proposed.Usable(id) })
		if !incomplete || o.proposed.Topic(p.Topic).Settings.Unclean() {
			c.compareLogs(p, a, incomplete)
		}
	}
}

// compareLogs asks the running replicas where their logs end, and elects the one with the most complete log. If a
// replica does not answer, or the metadata of the partition or its brokers changes meanwhile, the election is
// abandoned and retried later.
func (c *Controller) compareLogs(p controller.Partition, a replica.Assignment, unclean bool) {
	o, before := c.active, c.active.proposed
	running := slices.DeleteFunc(slices.Clone(a.Replicas), func(id replica.BrokerID) bool { return !before.Usable(id) })
	logs, pending := map[replica.BrokerID]controller.ReportReply{}, len(running)
	elect := func(image *metadata.Image) ([]metadata.Record, error) {
		now, _ := image.Assignment(p)
		stale := now.Version != a.Version || now.LeaderEpoch != a.LeaderEpoch || slices.ContainsFunc(running, func(id replica.BrokerID) bool {
			was, _ := before.Broker(id)
			is, _ := image.Broker(id)
			return was != is
		})
		readable := slices.DeleteFunc(slices.Clone(running), func(id replica.BrokerID) bool { return logs[id].Err != "" })
		// a.Restarted lists the replicas that had every acknowledged record before they restarted. If none of their logs is
		// readable, the new leader may lack such records, so the election counts as unclean.
		unproven := !slices.ContainsFunc(a.Restarted, func(id replica.BrokerID) bool { return slices.Contains(readable, id) })
		if stale || len(logs) < len(running) || len(readable) == 0 || unproven && !image.Topic(p.Topic).Settings.Unclean() {
			return nil, nil
		}
		best := slices.MaxFunc(readable, func(x, y replica.BrokerID) int { return compareLogEnds(logs[x], logs[y]) })
		return controller.ElectRecovered(image, p, best, unclean || unproven, c.cfg.MinInSync)
	}
	request := func(id uint64) controller.Message { return controller.AskReport{ID: id, Partition: p} }
	for _, id := range running {
		o.recovering[p] = true
		c.sendRequest(id, max(c.sessionTimeout(), c.cfg.ProbeTimeout), request, func(reply controller.Message, _ string) {
			if r, ok := reply.(controller.ReportReply); ok {
				logs[id] = r
			}
			pending--
			if pending == 0 && c.active == o {
				delete(o.recovering, p)
				c.proposeChange(elect, func(error) {})
			}
		})
	}
}

// compareLogEnds orders logs as Raft does: by the leader epoch of the last record, then by log end offset. If either
// log is empty, only the end offsets are compared. A log emptied by retention held only committed records, so it
// cannot have diverged.
func compareLogEnds(a, b controller.ReportReply) int {
	if a.LastEpoch < 0 || b.LastEpoch < 0 {
		return cmp.Compare(a.LogEndOffset, b.LogEndOffset)
	}
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.LogEndOffset, b.LogEndOffset))
}
