package main

// transactionBugs are deliberate bugs in transactions. Each must be caught by a unit test or by the simulator's
// transactional workload.
var transactionBugs = []change{
	{"outcome-before-stored", "acknowledges a transaction commit before it is stored", "internal/broker/coordinator/txn_update.go",
		"\t\tx.transition(a.next, a.finish)", "\t\ta.finish(nil)\n\t\tx.transition(a.next, func(error) {})"},
	{"marker-not-retried", "does not retry a failed marker write", "internal/broker/coordinator/txn_markers.go",
		"\t\tdefault:\n\t\t\ts.after(markerRetry,", "\t\tdefault:\n\t\t\td.onStored()\n\t\t\ts.after(time.Hour,"},
	{"abort-commits-offsets", "commits the offsets of an aborted transaction", "internal/broker/coordinator/txn_offsets.go",
		"\t\t\tif m.Commit {", "\t\t\tif m.Commit || true {"},
	{"abort-without-fencing", "aborts a timed-out transaction without fencing its producer", "internal/broker/transaction/fencing.go",
		"\tif t.Producer.Epoch < math.MaxInt16 {", "\tif t.Producer.Epoch < 0 {"},
	{"fenced-producer-returns", "lets a producer take its ID back while its successor waits for the abort", "internal/broker/transaction/fencing.go",
		"\t\t\tnext.Before = Nobody\n", ""},
	{"idle-producer-returns", "lets a producer that was replaced between transactions take its ID back", "internal/broker/transaction/fencing.go",
		"= prevProducer, Empty, timeout, now", "= t.Producer, Empty, timeout, now"},
	{"fenced-producer-covered", "lets a fenced producer write in its successor's transaction", "internal/broker/transaction/transaction.go",
		"included bool) error {\n\tif err := t.checkProducer(p); err != nil {", "included bool) error {\n\tif err := error(nil); err != nil {"},
	{"deposed-coordinator-responds", "lets a deposed coordinator respond from memory", "internal/broker/coordinator/leader_check.go",
		"\tsh.append([]record.Record{pendingRecord(\"\", noProducer, nil)}, func(_ int64, err error) {",
		"\tfunc(_ []record.Record, f func(int64, error)) { f(0, nil) }(nil, func(_ int64, err error) {"},
	{"open-transaction-visible", "shows open transactions to read_committed consumers", "node/read.go",
		"\t\tif limit, err = d.log.StableOffset(limit); err != nil {", "\t\tif _, err = d.log.StableOffset(limit); err != nil {"},
	{"aborted-list-incomplete", "omits aborted transactions whose marker is beyond the fetched range", "commitlog/transactions.go",
		"\t\tif t.First < to {", "\t\tif t.Last < to {"},
}
