// Package service (teaching API) is the core of a broker, without sockets or a real clock. It implements topics,
// produce and fetch, consumer groups, transactions and cluster administration.
//
// A Service is driven like a state machine. Its inputs are requests, peer messages (Deliver) and time (Tick). Its
// outputs are completion callbacks and peer messages (Config.Send). Methods that take a callback pass disk work to
// Config.Go and use timers for delays. Package server drives it with goroutines and sockets, package engine with
// goroutines only, and package sim with one goroutine and a virtual clock.
//
// The protocols are layered on top: the native protocol (package server), the Kafka protocol (package kafka), HTTP
// (package web) and the in-process API (package stream). Batches enter validated and encoded (commitlog.Batch), and
// leave as the stored bytes.
//
// # Groups and transactions
//
// Service embeds an internal coordinator, so go doc does not list the following methods. To read their documentation,
// run "go doc -all logbook/engine/internal/broker/coordinator".
//
//   - Finding a coordinator: FindCoordinator, FindClassic, FindTransaction.
//   - Groups that use Logbook's own protocol: Join, Group.
//   - Classic Kafka groups: JoinClassic, SyncClassic, HeartbeatClassic, LeaveClassic, DescribeClassic, ClassicGroups.
//   - KIP-848 groups: HeartbeatConsumer, DescribeConsumer, CheckConsumer.
//   - Share groups: HeartbeatShare, DescribeShare, SetShared.
//   - Group administration: Groups, ListGroups, Coordinated, GroupsReady, DescribeGroup, DeleteGroup.
//   - Offsets: SetOffsets, CommitClassic, DeleteOffsets, Committed, CommittedNotes, CommittedForGood, Decided.
//   - Writing in a transaction: BeginProducer, AddToTransaction, JoinTransaction, EnlistPartition, EnlistGroup,
//     CommitInTransaction, CommitPositions.
//   - Ending a transaction: EndTransaction, EndTransactionAndBump, FinishTransaction, FinishTransactionAndBump.
//   - Inspecting transactions: DescribeTransaction, Transactions.
//
// # Ordering
//
//   - One caller's writes to a partition keep their order, because Produce queues the batch before it returns.
//   - A group's requests run one at a time, each after the changes of the previous one are durable. Kafka membership
//     requests and offset commits are ordered separately.
//   - Callbacks run without locks held and must not block.
//
// # Errors
//
// Errors passed to callbacks carry a machine-readable Code. AsError converts any of them to an *Error, which also
// reports whether a retry may succeed.
package service
