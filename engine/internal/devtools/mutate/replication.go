package main

// replicationBugs are deliberate bugs for mutation testing of replication, failover and consumer groups. The cluster
// simulator must be able to detect each of them.
var replicationBugs = []change{
	{"truncate-to-watermark", "truncates a new follower to its high watermark, as before KIP-101", "replica/replica.go",
		"\t\tr.follower = &followerState{}\n\t\tr.startFetching()",
		"\t\tr.follower = &followerState{}\n" +
			"\t\tif r.hw < r.log.LogEndOffset && r.log.LogStartOffset <= r.hw {\n" +
			"\t\t\tr.truncateLog(r.hw)\n" +
			"\t\t} else {\n" +
			"\t\t\tr.startFetching()\n" +
			"\t\t}"},
	{"ack-before-followers", "acknowledges before the followers have the record", "replica/writes.go",
		"case p == nil || (p.matches && p.end >= w.NextOffset):", "case p == nil || p.matches:"},
	{"ack-at-once", "acknowledges an acks=all write right after the leader's append", "replica/writes.go",
		"\t\tif safe < w.NextOffset {\n\t\t\treturn false, nil\n\t\t}\n", "\t\t_ = safe\n"},
	{"ack-at-timeout", "acknowledges a write that no follower confirmed in time", "replica/writes.go",
		"\t\tr.emit(Done{w.ID, err})\n\t\treturn true", "\t\tr.emit(Done{w.ID, nil})\n\t\treturn true"},
	{"ack-when-replaced", "acknowledges pending writes when leadership is lost", "replica/replica.go",
		"r.failWrites()", "if r.leader != nil { for _, w := range r.leader.writes { r.emit(Done{w.ID, nil}) } }"},
	{"watermark-of-leader", "advances the high watermark to the leader's log end offset", "replica/leader.go",
		"\t\t\tlowest = min(lowest, p.end)", "\t\t\t_ = p.end"},
	{"watermark-skips-unreachable", "does not wait for in-sync followers that cannot be reached", "replica/leader.go",
		"\t\tif p := r.leader.followers[id]; p != nil {\n\t\t\tif !p.matches {",
		"\t\tif p := r.leader.followers[id]; p != nil && p.failed == \"\" {\n\t\t\tif !p.matches {"},
	{"read-beyond-watermark", "serves records above the high watermark", "node/read.go",
		"d.log.ReadFrames(from, limit, max)", "d.log.ReadFrames(from, state.LogEndOffset, max)"},
	{"no-epoch-match", "does not check a follower's last leader epoch", "replica/leader.go",
		"return epoch, end, epoch == m.LastEpoch && end >= m.Offset", "return epoch, end, true"},
	{"epoch-ends-late", "reports an epoch's end offset one too high", "replica/epochs.go",
		"\t\t\treturn found, e.Start\n", "\t\t\treturn found, e.Start + 1\n"},
	{"divergence-not-truncated", "does not truncate a divergent follower", "replica/follower.go",
		"\tr.truncateLog(to)\n}\n\n// truncateLog", "\tr.fetchNext()\n}\n\n// truncateLog"},
	{"failover-keeps-epoch", "does not bump the leader epoch in a manual failover", "controller/failover.go",
		"next.LeaderEpoch, next.Leader, next.ISR = epoch, f.chosen.Broker, f.isr", "_ = epoch\n\t\t\tnext.Leader, next.ISR = f.chosen.Broker, f.isr"},
	{"isr-expanded-early", "adds a follower to the ISR before it reaches the high watermark", "replica/isr.go",
		" && p.end >= r.hw && p.end >= r.leader.epochStart", ""},
	{"isr-expanded-with-deleted-records", "adds a follower to the ISR before it has the log start offset", "replica/isr.go",
		" && p.knownStart >= r.log.LogStartOffset", ""},
	{"pending-isr-ignored", "does not wait for a replica that the controller may already have added to the ISR", "replica/leader.go",
		"\t\tids = append(ids, r.leader.proposed.ISR...)", ""},
	{"stale-proposal", "accepts an ISR change based on a stale assignment", "controller/leader_and_isr.go",
		"a.Version != old.Version+1 || a.LeaderEpoch != old.LeaderEpoch || a.Leader != old.Leader ||", ""},
	{"never-retry", "does not retry a rejected fetch", "replica/follower.go",
		"\tif r.cfg.Retry > 0 {\n\t\tf.deadline = r.now.Add(r.cfg.Retry)\n\t}\n\tr.failRecovery(why)", "\tr.failRecovery(why)"},
	{"deposed-leader-responds", "lets a deposed leader report the log end offset", "node/read.go",
		"\tif known > state.LeaderEpoch {", "\tif false && known > state.LeaderEpoch {"},
	{"evicted-member-commits", "accepts a commit from an evicted member", "group/group.go",
		"\tm := g.validateMember(now, r)\n\tif m == nil {\n\t\treturn\n\t}\n\tfor p := range r.Offsets {",
		"\tm := g.members[r.Member]\n" +
			"\tif m == nil {\n" +
			"\t\tg.out.Commits = maps.Clone(r.Offsets)\n" +
			"\t\tg.reply(r, Reply{Member: r.Member, Generation: r.Generation})\n" +
			"\t\treturn\n" +
			"\t}\n" +
			"\tfor p := range r.Offsets {"},
	{"same-generation", "lets a rebalance end without a new generation", "group/rebalance.go",
		"\tg.generation++\n", ""},
	{"reply-before-stored", "answers a member before the group's state is stored", "internal/broker/coordinator/native_groups.go",
		"\th.storing = storing\n", "\th.storing = storing\n\tfor _, r := range out.Replies {\n\t\th.reply(r)\n\t}\n"},
	{"coordinator-ignores-append-error", "lets a coordinator continue after a failed append", "internal/broker/coordinator/op_queue.go",
		"\t\t\tdone(err)\n\t\t\tq.sh.close(err)\n", "\t\t\tdone(nil)\n"},
	{"offsets-not-stored", "stores a group's state without its committed offsets", "internal/broker/coordinator/native_groups.go",
		"\trecords = append(records, offsetRecords(h.name, storing)...)\n", ""},
	{"metadata-applied-before-stored", "applies a metadata record before it is stored", "controller/write_queue.go",
		"\t\t\tm.emit(Persist{Records: persist})\n\t\t\treturn\n", "\t\t\tm.emit(Persist{Records: persist})\n\t\t\tm.applyChange(c)\n\t\t\treturn\n"},
	{"failover-outside-isr", "elects a replica outside the ISR in a manual failover", "controller/failover.go",
		"\tchosen := f.m.cfg.Choose(f.old.Clone(), slices.Clone(f.reports))\n",
		"\tf.old.ISR = f.old.Replicas\n\tcandidates, reasons = Candidates(f.old, f.reports)\n" +
			"\tchosen := f.m.cfg.Choose(f.old.Clone(), slices.Clone(f.reports))\n"},
	{"isr-timeout-as-rejection", "treats an unanswered ISR change as rejected", "controller/manual.go",
		"m.cfg.At, failed), true})", "m.cfg.At, failed), false})"},
	{"log-end-as-watermark", "reports the log end offset as the high watermark", "node/read.go",
		"HighWatermark: max(start, d.machine.HighWatermark()),", "HighWatermark: max(start, d.log.EndOffset()),"},
	{"append-without-leadership", "appends without checking leadership", "node/append.go",
		"\tif err := d.checkWrite(a.acks); err != nil {\n\t\treturn err\n\t}\n\tswitch {\n\tcase a.abandoned:", "\tswitch {\n\tcase a.abandoned:"},
}
