// Package engine opens a directory as an embedded Kafka-style event log, with topics, partitions and consumer groups.
//
// # Where to start
//
//   - For one log, use this package.
//   - For failures, use [logbook/engine/lab/stage]: a cluster in virtual time,
//     whose brokers you cut off or power off.
//   - For Kafka clients, use [logbook/engine/kafkatest]: brokers that they can
//     connect to, inside a test.
//
// # One log
//
// [Open] returns an [Engine], which has the methods of [stream.Client]: OpenTopic, Producer, Consumer, JoinGroup,
// TransactionalProducer. Package stream has the types that those methods return, and package record has the record type.
//
// client.Dial and kafkaclient.Dial provide the same API for a cluster. README.md in this directory lists all packages
// by audience.
//
// # Rules
//
// These hold throughout the public API, and in packages cluster and stage.
//
//  1. What you get is yours, and what you pass may be reused once the call returns: records,
//     headers and metadata. A kept record holds only its own memory. Only calls that say so lend,
//     share or take over memory. To read without copying, use [commitlog.Reader.Next].
//
//  2. When any Close returns, closing is finished. Later calls return ErrClosed, or nil on a
//     client.Client or consumer.FileStore. A producer's callback may call Close too, but that only
//     starts closing, which has to wait for the callback.
//
//  3. A call that fails because its context was already canceled has done nothing, except that
//     Transact rewinds its reader, as after any failure. Fetches keep their position and iterators
//     stop; if a deadline has merely passed, a fetch still returns what is buffered. For SendAsync,
//     SendTo, Flush and Wait, the context only limits waiting. Lookups may succeed, and a Commit may
//     be stored despite the error, so give a final Commit a [context.WithoutCancel].
//
//  4. The three transports agree on error codes, which errors.Is can test. An outage that outlasts
//     the retries is failure.Unavailable, wrapping its cause; an append may still be stored.
//     [logbook/engine/kafkaclient] lists the exceptions on Kafka, where an append of
//     more than 1 MB is not atomic.
//
//  5. A directory stays the one that was opened, also after os.Chdir. (A vfs.FS of your own resolves
//     paths itself.) [Open] can read a cleanly closed directory on a read-only file system.
//     Nothing else may delete, replace or move an open directory or its files, including "lock".
package engine
