// Package quorum (teaching API) is the Raft-based controller, modeled on Kafka's KRaft. A metadata change takes
// effect once a majority of the voters has persisted it. Importing the package registers it with package controller
// under the name "quorum".
//
// Each broker runs a Controller, a state machine without I/O, clocks or goroutines that wraps a Raft node
// (go.etcd.io/raft/v3). It has three parts:
//
//	member             votes and replicates the metadata log; writes Raft state to disk before sending messages
//	broker             applies the metadata log to local replicas, and sends heartbeats to the active controller
//	active controller  proposes changes; exists only on the Raft leader
//
// # Changes
//
// Each entry of the metadata log holds records that turn one metadata.Image into the next. The active controller
// pipelines proposals by building each on the image that its pending entries will produce. election.go states who
// becomes leader, and controller/leader_and_isr.go builds the records that change leaders and ISRs.
//
// # Fencing and leases
//
// Each time a broker starts it takes a higher broker epoch, which it sends in its heartbeats. The
// active controller registers the broker as fenced. It unfences the broker once a heartbeat shows that the broker has
// applied the metadata log up to that registration. A broker that sends no heartbeat for a session timeout is fenced
// and loses its leaderships. After a restart of the whole cluster, brokers are fenced together (fencing.go).
//
// An acknowledged heartbeat is a lease: the broker may serve as a leader for three quarters of a session from when it
// sent the heartbeat.
//
// # Why a lease is safe
//
// A broker that is cut off must stop serving before its successor is elected. Times are in ticks, 20 per session
// (sessionTicks). A broker that sends a heartbeat at time s may serve until s + 15 (leaseTicks) if the active
// controller acknowledges it. The controller does so only after a majority has confirmed, at some time c >= s, that it
// is still active. Let another member become the active controller at time t:
//
//   - By election: a member of that majority voted for the new controller. It does so only after 6 ticks
//     (electionTicks) without contact from the old one, so c + 6 <= t. The new controller fences no broker before
//     t + 14, which is at least s + 20.
//   - By leadership transfer: the members vote immediately, so c <= t. The new controller fences no broker before
//     t + 20, which is again at least s + 20.
//
// In both cases the lease ends at s + 15, and no new leader is elected before s + 20. The margin tolerates clock rates
// that differ by a quarter. quorum.go checks the inequality at compile time.
//
// A leader that still sends heartbeats is replaced without that wait, as in a preferred election, a move or after a
// disk error. Its lease is not renewed until it has learned of that, but for the rest of the lease two brokers may
// act as leader. That loses no committed record: the old leader needs every ISR member to commit a write, and the
// new one no longer fetches from it. A write with acks=1 can be lost, as in any change of leader.
//
// # Roles and membership
//
// By default, a process both stores records and votes. One with only the broker role is a Raft learner. Voters are
// added and removed one at a time (membership.go). A change is rejected if it would leave no reachable majority.
//
// A broker without replicas can be removed. One log entry removes it from the metadata, and a second from the Raft
// configuration. It keeps voting in between, because a majority may need its vote. It can later rejoin with an empty
// disk. A new broker can join after an entry has added its address.
//
// # Member ids
//
// A member's Raft id is generated when its data directory is first used. A broker that lost its disk is therefore a
// new member, which replaces the old one and cannot vote twice in a term. The initial brokers bootstrap a cluster id,
// by which brokers of other clusters are rejected.
package quorum
