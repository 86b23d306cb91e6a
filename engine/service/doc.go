// Package service (teaching API) is the core of a broker. It implements topics, produce and fetch,
// consumer groups, transactions and cluster administration.
//
// A [Service] is driven like a state machine. Its inputs are requests, peer messages
// ([Service.Deliver]) and time ([Service.Tick]). Its outputs are completion callbacks and peer
// messages (Config.Send). Package server drives it with goroutines and sockets, package engine with
// goroutines only, and package sim with one goroutine and a virtual clock.
//
// The service opens no socket and parses no request. The protocols are layered on top: the native
// protocol (package server), the Kafka protocol (package kafka), HTTP (package web) and the
// in-process API (package stream). Batches enter validated and encoded (commitlog.Batch), and leave
// as the stored bytes. Methods that take a callback pass disk work to Config.Go and use timers for
// delays. Only [Clock] and [Service.WatchDisk], which a driver may run, wait in real time.
//
// # Files
//
//	start and stop          service.go, config.go, open.go
//	check the directory     data_dir.go, identity.go, old_*.go, metadata_mark.go, migrate.go
//	run work and timers     background.go, timers.go, clock.go
//	talk to other brokers   peer_messages.go, peer_calls.go, endpoints.go
//	drive the controller    controller_driver.go, effects.go, replica_queue.go, commands.go
//	know the metadata       view.go, lease.go, event_log.go
//	write records           batch.go, batch_validation.go, produce.go, producer_state.go
//	read records            fetch.go, delayed_fetch.go, list_offsets.go, share_*.go
//	delete records          maintainer.go, delete_records.go
//	host the coordinator    coordinator_host.go, delete_offsets.go
//	change the cluster      topics.go, brokers.go, partition_admin.go, unclean_election.go
//	resolve settings        topic_config.go, *_settings.go, cluster_defaults.go
//	control access          access.go, quotas.go
//	report status           *_status.go, replica_report.go, local_replicas.go
//	notice damage           disk_watch.go, write_monitor.go, scrub.go
//	restore a replica       recover.go, repaired.go, group_check.go, keep_committed.go
//
// # Ordering
//
//   - One caller's writes to a partition keep their order, because Produce queues the batch before
//     it returns.
//   - A group's requests run one at a time, each after the changes of the previous one are durable.
//     Kafka membership requests and offset commits are ordered separately.
//   - Callbacks run without locks held and must not block.
//
// # Errors
//
// Errors passed to callbacks carry one of the codes of package failure. [Service.AsError] converts
// any of them to a *failure.Error, which also reports whether a retry may succeed.
package service
