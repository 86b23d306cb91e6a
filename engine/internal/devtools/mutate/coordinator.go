package main

// coordinatorBugs are the bugs that mutation testing injects into the coordinator and topic configuration code. The
// coordinator's transcripts, or the tests of package service, must catch them.
var coordinatorBugs = []change{
	{"stale-init-fences-retry", "lets a waiting InitProducerId fence its own retry", "internal/broker/coordinator/txn_update.go",
		"a.retried && x.current.Producer != a.next.Producer", "false"},
	{"deposed-coordinator-fences", "refuses a transactional write without confirming its leadership",
		"internal/broker/coordinator/txn_check.go", "cmp.Or(deposed, err)", "cmp.Or(err, deposed)"},
	{"slow-load-abandoned", "discards a coordinator's replay when it outlasts the write timeout", "internal/broker/coordinator/shard.go",
		"sh.replaying.Store(true)", ""},
	{"snapshot-without-group-members", "loses group members when __groups is compacted", "internal/broker/coordinator/compaction.go",
		"h.membersRecord(); ok {", "h.membersRecord(); ok && false {"},
	{"snapshot-without-native-groups", "loses the groups of Logbook's own clients when __groups is compacted", "internal/broker/coordinator/compaction.go",
		"all = append(all, stateRecord(name, h.machine.Snapshot()))", ""},
	{"snapshot-without-inflight-commits", "overwrites an in-flight commit with the snapshot", "internal/broker/coordinator/compaction.go",
		"maps.Copy(offsets, h.storing)", ""},
	{"snapshot-without-pending-offsets", "loses the offsets of open transactions when __groups is compacted", "internal/broker/coordinator/compaction.go",
		"pendingRecord(name, producer, h.pending[producer])", "pendingRecord(name, producer, nil)"},
	{"snapshot-without-inflight-producers", "loses an in-flight transaction state when __groups is compacted", "internal/broker/coordinator/compaction.go",
		"producerRecord(id, x.latest())", "producerRecord(id, x.current)"},
	{"reads-never-compact", "lets offset reads grow __groups without bound", "internal/broker/coordinator/leader_check.go",
		"sh.compact()", ""},
	{"batch-joins-decided-transaction", "appends the next transaction's batch before the previous marker", "node/transactions.go",
		" && st.epoch >= producerEpoch", ""},
	{"epoch-starts-at-any-sequence", "lets a transaction's second batch overtake its first", "node/transactions.go",
		" || newEpoch && len(st.batches) == 0", ""},
	{"aborted-batch-has-retries", "takes the next transaction's batch for a retry of an aborted one",
		"node/transactions.go", "st.endTransaction()", "st.inTxn = false"},
	{"loaded-batch-has-retries", "forgets at a restart or failover that a batch was aborted",
		"node/producers.go", "st.endTransaction()", "st.inTxn = false"},
	{"min-isr-only-raised", "ignores a topic's min.insync.replicas below the broker's", "internal/broker/topicconfig/topicconfig.go",
		"min(int(n), replicas)", "min(max(int(n), brokerDefault), replicas)"},
}
