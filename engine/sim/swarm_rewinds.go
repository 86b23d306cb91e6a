package sim

import (
	"errors"
	"math"
	"slices"
	"time"

	"logbook/engine/controller"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// The features lostTail and restoredLog add a topic whose logs may lose acknowledged records. A
// group reads each of its partitions to the end, and two invariants hold:
//
//   - No new record gets an offset below the group's commit, since the group would skip it.
//   - The commit moves back no further than the log did.

const (
	lossyTopic      = "visits"
	lossyPartitions = 3
)

func (c Config) hasLossyTopic() bool { return c.has(lostTail) || c.has(restoredLog) }

func (c Config) lossySpec() controller.TopicSpec {
	spec := controller.TopicSpec{Name: lossyTopic, Partitions: lossyPartitions, Replication: 1}
	if c.has(lostTail) {
		spec.Settings = topic.Settings{"flush.ms": "5000"}
	}
	if !c.has(restoredLog) && c.Seed%4 < 2 {
		spec.Replication = swarmReplicas
	}
	return spec
}

// lossyReader writes to one partition of lossyTopic, and commits the offset after each record.
type lossyReader struct {
	partition topic.Partition
	elections int // how often a replica has begun to lead

	// committed is the group's last commit, or -1 if an election overlapped it. A client that keeps
	// running through a loss can commit a lost offset, and must notice that by its leader epoch.
	committed int64
	lowestEnd int64 // the lowest log end offset with which a replica has begun to lead since then
}

func (r *lossyReader) leads(end int64) {
	r.elections++
	r.lowestEnd = min(r.lowestEnd, end)
}

func (r *lossyReader) round(c *swarmClient) {
	c.topic = nil // this client is not affected by the deletion of swarmTopic
	r.write(c, func(offset int64, elections int) {
		r.fetchCommit(c, func(found int64) {
			r.commit(c, offset+1, func() {
				// The second write shows whether the log has kept its leader throughout.
				r.write(c, func(int64, int) {
					if r.elections == elections {
						r.check(c.swarm, found, offset)
						r.committed, r.lowestEnd = offset+1, math.MaxInt64
					} else {
						r.committed = -1
					}
					c.scheduleRound()
				})
			})
		})
	})
}

// check takes the commit that was found after a new record had been stored at offset.
func (r *lossyReader) check(s *swarm, found, offset int64) {
	switch {
	case r.committed < 0:
	case found > offset:
		s.w.checks.violation("record skipped: offset %d of %s was reused, but its group is at %d",
			offset, r.partition, found)
	case found < min(r.committed, r.lowestEnd):
		s.w.checks.violation("needless rewind: the group of %s went from %d back to %d",
			r.partition, r.committed, found)
	case found < r.committed:
		s.exercised[lostTail] = s.w.cfg.has(lostTail)
	}
}

// write also passes on the number of elections before the attempt that succeeded.
func (r *lossyReader) write(c *swarmClient, then func(offset int64, elections int)) {
	var elections int
	send := func(b *service.Service, reply func(service.Produced, error)) {
		elections = r.elections
		batch := encodeWrites([]*keyedWrite{{id: -1, key: "k"}}, record.Encoding{Timestamp: c.swarm.w.now})
		b.Produce(service.Produce{Topic: lossyTopic, Partition: r.partition.ID, Batch: batch}, reply)
	}
	call(c, request[service.Produced]{name: "Produce", to: c.leaderOf(r.partition), send: send},
		func(at service.Produced) { then(at.BaseOffset, elections) })
}

func (r *lossyReader) fetchCommit(c *swarmClient, then func(int64)) {
	type offsets = map[topic.Partition]int64
	send := func(b *service.Service, reply func(offsets, error)) { b.Coordinator().Committed(c.name, 0, reply) }
	call(c, request[offsets]{name: "OffsetFetch", to: c.coordinator, send: send},
		func(all offsets) { then(all[r.partition]) })
}

func (r *lossyReader) commit(c *swarmClient, offset int64, then func()) {
	offsets := map[topic.Partition]coordinator.OffsetAndMetadata{r.partition: {Offset: offset}}
	callVoid(c, "OffsetCommit", c.coordinator, false, func(b *service.Service, reply func(error)) {
		b.Coordinator().CommitClassic(c.name, group.ClassicRequest{Generation: -1}, offsets, reply)
	}, then)
}

// planRestore copies a broker's disk while it runs, and later restores lossyTopic from that copy.
func (p *outagePlan) planRestore() {
	id := p.anyReplica()
	copied := p.upTo(p.cfg.Length / 2)
	stopped := copied + p.upTo(p.cfg.Length/4)
	restored := stopped + p.upTo(2*time.Second)

	p.add(Step{At: copied, What: "copy disk", A: id})
	p.add(Step{At: stopped, What: "kill", A: id})
	p.add(Step{At: restored, What: "restore logs", A: id})
	p.add(Step{At: restored, What: "restart", A: id})
}

// restoreLogs puts back a stopped broker's logs of lossyTopic, and accepts the old copy.
func (s *swarm) restoreLogs(b *broker) {
	if b.up || b.snapshot == nil || b.failing || b.full {
		return
	}

	for id := range lossyPartitions {
		dir := topic.PartitionDir("broker/topics/"+lossyTopic, id)
		current, old := b.disk.Files(dir), b.snapshot.Files(dir)
		if len(current) == 0 || !slices.Contains(old, dir+"/checkpoint") {
			continue
		}

		var errs []error
		for _, name := range current {
			errs = append(errs, b.disk.Remove(name))
		}
		for _, name := range old {
			data, err := vfs.ReadFile(b.snapshot, name, math.MaxInt32)
			errs = append(errs, err, vfs.WriteNew(b.disk, name, data))
		}
		errs = append(errs, b.disk.SyncDir(dir), vfs.WriteFileAtomic(b.disk, "broker/"+disk.OldCopyConsent, nil))
		if err := errors.Join(errs...); err != nil {
			s.w.checks.violation("no restore: broker %d: %v", b.id, err)
		}
		s.exercised[restoredLog] = true
	}
}
