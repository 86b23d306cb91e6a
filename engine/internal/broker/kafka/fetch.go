package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// maxFetchBytes caps the size of a fetch response, regardless of the client's limit.
const maxFetchBytes = 50 << 20

// readCommitted is the wire value of the read_committed isolation level.
const readCommitted = 1

// fetchRequest is the state of a Fetch request. Partitions with an error or a preferred read replica, and those of
// __consumer_offsets, are answered immediately. The rest are read from their logs in one call.
type fetchRequest struct {
	c *conn
	q *kmsg.FetchRequest
	r *kmsg.FetchResponse

	immediate bool            // a partition already has a result, so do not wait for records
	want      service.Fetch   // the read request for the partitions that have no result yet
	positions []fetchPosition // for each partition to read, its index in the request and the response
}

// fetchPosition locates a partition in the request and the response.
type fetchPosition struct {
	topic, partition int
	leaderEpoch      int32 // the client's current leader epoch, or -1
}

// handleFetch serves Fetch, long-polling for up to MaxWaitMillis. v7 adds sessions (KIP-227), v9 leader epoch checks
// (KIP-320), v11 follower fetching (KIP-392), v13 topic IDs (KIP-516), and v16 leader hints (KIP-951).
func (c *conn) handleFetch(q *kmsg.FetchRequest) *kmsg.FetchResponse {
	c.delayFetchInDrain()

	x := &fetchRequest{c: c, q: q, r: q.ResponseKind().(*kmsg.FetchResponse)}
	session, incremental, code := c.resolveSession(q)
	if code != 0 {
		x.r.ErrorCode = code
		return x.r
	}
	x.planReads()
	switch {
	case len(x.positions) == 1 && c.has(rewindsAtEmptyBatch, q.Version):
		x.fillWithoutEmptyEnd()
	case len(x.positions) > 0:
		x.fillResponse(x.readLogs())
	case !x.immediate && q.MaxWaitMillis > 0: // no log to long-poll; pause anyway, so that the client does not busy-loop
		time.Sleep(min(time.Duration(q.MaxWaitMillis)*time.Millisecond, 100*time.Millisecond))
	}
	x.fillEmptyAborted()
	if session != nil {
		session.trimResponse(x.r, incremental)
	}
	return x.r
}

// planReads fills in the partitions that can be answered immediately, and collects the rest in x.want.
func (x *fetchRequest) planReads() {
	x.want.MaxBytes = int(x.q.MaxBytes)
	if x.q.Version < 3 || x.want.MaxBytes <= 0 || x.want.MaxBytes > maxFetchBytes {
		x.want.MaxBytes = maxFetchBytes
	}
	var near []service.BrokerID
	if x.q.Version >= followerFetchVersion && x.q.Rack != "" {
		near = x.c.brokersInRack(x.q.Rack)
	}
	x.q.Topics = slices.DeleteFunc(x.q.Topics, func(t kmsg.FetchRequestTopic) bool { return len(t.Partitions) == 0 })
	for i, t := range x.q.Topics {
		rt := kmsg.NewFetchResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		name, code := x.c.resolveFetchTopic(t, x.q.Version)
		for k, p := range t.Partitions {
			rp := kmsg.NewFetchResponseTopicPartition()
			rp.Partition, rp.HighWatermark, rp.LogStartOffset, rp.LastStableOffset = p.Partition, -1, -1, -1
			rp.ErrorCode, rp.RecordBatches = code, []byte{}
			of := service.Partition{Topic: name, ID: int(p.Partition)}
			switch {
			case code != 0:
				x.immediate = true
			case storedName(name) == coordinator.GroupsTopic:
				x.c.fetchCommits(of.ID, p.FetchOffset, &rp)
				x.immediate = x.immediate || rp.ErrorCode != 0 || len(rp.RecordBatches) > 0
			case x.c.setPreferredReplica(near, of, p.FetchOffset, &rp):
				x.immediate = true
			default:
				x.positions = append(x.positions, fetchPosition{i, k, p.CurrentLeaderEpoch})
				x.want.Partitions = append(x.want.Partitions, service.FetchPartition{
					Partition: of, Offset: p.FetchOffset, MaxBytes: max(1, min(x.want.MaxBytes, int(p.PartitionMaxBytes))),
					LeaderEpoch: max(0, p.CurrentLeaderEpoch), Copies: x.q.Version >= followerFetchVersion, Committed: x.q.IsolationLevel == readCommitted,
				})
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		x.r.Topics = append(x.r.Topics, rt)
	}
}

// resolveFetchTopic returns the name of a requested topic, or an error code if its ID is unknown or the client may not read it.
func (c *conn) resolveFetchTopic(t kmsg.FetchRequestTopic, version int16) (name string, code int16) {
	if name, code = c.topicName(t.Topic, t.TopicID, version >= 13); code == 0 {
		code = c.authorizeTopic(metadata.Read, externalName(name))
	}
	if code == 0 && service.IsInternal(name) && storedName(name) != coordinator.GroupsTopic { // __consumer_offsets is the only readable internal topic
		code = kerr.TopicAuthorizationFailed.Code
	}
	return name, code
}

// readLogs blocks until MinBytes are available or the maximum wait has passed.
func (x *fetchRequest) readLogs() []service.Fetched {
	x.want.MinBytes = int(x.q.MinBytes)
	if !x.immediate && x.q.MinBytes > 0 {
		x.want.MaxWait = time.Duration(x.q.MaxWaitMillis) * time.Millisecond
	}
	x.want.Reserve, x.want.Release = x.c.f.cfg.Memory.Reserver(1)
	return x.c.f.svc.FetchAndWait(x.c.f.drain, x.want)
}

// fillResponse copies the results of readLogs into the response.
func (x *fetchRequest) fillResponse(got []service.Fetched) {
	x.c.borrowed = got
	for i, f := range got {
		at := x.positions[i]
		rp := &x.r.Topics[at.topic].Partitions[at.partition]
		rp.ErrorCode = fetchErrorCode(f.Err)
		if f.Err == nil {
			rp.ErrorCode = checkEpoch(at.leaderEpoch, f.PartitionState.LeaderEpoch)
		}
		if rp.ErrorCode != 0 {
			x.want.Release(int64(len(f.Frames)))
			x.c.addFetchHint(x.q.Version, x.r, x.want.Partitions[i].Partition, rp)
		} else if len(f.Frames) > 0 && x.c.f.drain.Err() != nil {
			// The broker is closing its connections, so the consumer could not commit these records.
			x.want.Release(int64(len(f.Frames)))
			rp.ErrorCode = kerr.NotLeaderForPartition.Code
		}
		// As in Kafka, a partition whose read failed keeps the default value -1 in its offset fields.
		if f.Err != nil {
			continue
		}
		rp.HighWatermark, rp.LastStableOffset, rp.LogStartOffset = f.PartitionState.HighWatermark, f.PartitionState.LastStableOffset, f.PartitionState.LogStartOffset
		for _, t := range f.Aborted {
			a := kmsg.NewFetchResponseTopicPartitionAbortedTransaction()
			a.ProducerID, a.FirstOffset = t.ProducerID, t.First
			rp.AbortedTransactions = append(rp.AbortedTransactions, a)
		}
		if rp.ErrorCode == 0 && f.Frames != nil {
			rp.RecordBatches = f.Frames
			if f.Format == record.V2 {
				rp.RecordBatches = withoutEmptyBatches(f.Frames)
			}
			x.want.Release(int64(len(f.Frames) - len(rp.RecordBatches)))
		}
	}
}

// fillEmptyAborted changes a partition's AbortedTransactions from null to an empty list where Kafka sends one: after a
// successful read_committed fetch, and for an unknown topic or partition.
func (x *fetchRequest) fillEmptyAborted() {
	for _, t := range x.r.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			unknown := p.ErrorCode == kerr.UnknownTopicOrPartition.Code || p.ErrorCode == kerr.UnknownTopicID.Code
			if p.AbortedTransactions == nil && (unknown || (p.ErrorCode == 0 && x.q.IsolationLevel == readCommitted)) {
				p.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
			}
		}
	}
}

// topicName returns the name of a requested topic, or an error code. Newer request versions identify the topic by ID.
func (c *conn) topicName(name string, id [16]byte, byID bool) (string, int16) {
	if !byID {
		return name, 0
	}
	t := c.f.svc.Image().TopicByID(topic.ID(id))
	if t == nil {
		return "", kerr.UnknownTopicID.Code
	}
	return t.Name, 0
}
