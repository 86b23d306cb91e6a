// Package coordinator is a broker's group and transaction coordinator. Each group name and
// transactional ID hashes to a partition of the internal topic __groups. The leader of that
// partition is the coordinator and persists its state there, so that the next leader can take over.
//
// Clients' requests and the broker's events enter at the methods of [Coordinator], and other
// brokers' requests (messages.go) at [Coordinator.Deliver]. A request finds its shard, which is the
// state of one partition of __groups, waits in the queue of its group or transaction (op_queue.go),
// and is answered once its change is replicated.
//
//	find and load a shard     find_coordinator.go, shard_set.go, shard.go, leader_check.go
//	store it                  storage.go, compaction.go, stored_commit.go
//	hold a group              hosted_group.go, protocol.go, membership.go, empty_groups.go
//	serve its members         native_groups.go, classic_groups.go, consumer_groups.go (KIP-848),
//	                          share_groups.go and share_state.go (KIP-932)
//	administer groups         list_groups.go, describe_group.go, delete_group.go
//	keep committed offsets    offsets.go, commit_offsets.go, fetch_offsets.go
//	remove or rewind them     delete_offsets.go, offset_expiry.go, offset_purge.go, rewind.go
//	hold a transaction        transactions.go, txn_update.go, txn_limit.go
//	serve its producer        txn_requests.go, txn_epochs.go (KIP-890), txn_offsets.go
//	refuse stray requests     txn_check.go, txn_connections.go
//	complete it               txn_markers.go
//	inspect transactions      describe_transaction.go, txn_lookup.go
//
// The rules of the protocols are state machines in packages group, share and transaction. This
// package has no clock, goroutine, socket or file of its own, and does not import package service:
// it reaches its broker only through [Config] and [Host]. The transcripts in testdata show it at
// work; transcript_test.go says how to read them.
package coordinator
