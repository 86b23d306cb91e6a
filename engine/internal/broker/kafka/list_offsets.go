package kafka

import (
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/service"
)

// handleListOffsets serves ListOffsets. v2 adds the isolation level (KIP-98), v4 leader epochs (KIP-320), v7 the
// maximum timestamp (KIP-734), and v8 and later the tiered storage queries (KIP-405).
func (c *conn) handleListOffsets(q *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	r := q.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range q.Topics {
		if len(t.Partitions) == 0 {
			continue
		}
		rt := kmsg.NewListOffsetsResponseTopic()
		rt.Topic = t.Topic
		named := map[int32]int{}
		for _, p := range t.Partitions {
			named[p.Partition]++
		}
		// A partition that the request lists more than once gets a single INVALID_REQUEST result.
		for _, p := range t.Partitions {
			if named[p.Partition] == 0 {
				continue // a duplicate of a partition that was already rejected
			}
			rp := kmsg.NewListOffsetsResponseTopicPartition()
			rp.Partition, rp.Offset, rp.Timestamp, rp.LeaderEpoch = p.Partition, -1, -1, -1
			if named[p.Partition] > 1 {
				rp.ErrorCode, named[p.Partition] = kerr.InvalidRequest.Code, 0
			} else if rp.ErrorCode = c.authorizeTopic(metadata.Describe, t.Topic); rp.ErrorCode == 0 {
				if since, special := sentinelVersions[p.Timestamp]; special && q.Version < since {
					rp.ErrorCode = kerr.UnsupportedVersion.Code
				} else {
					c.listOffset(service.Partition{Topic: storedName(t.Topic), ID: int(p.Partition)},
						p.Timestamp, p.CurrentLeaderEpoch, q.IsolationLevel == readCommitted, &rp)
				}
			}
			if rp.ErrorCode == kerr.OffsetNotAvailable.Code && q.Version < 5 {
				rp.ErrorCode = kerr.LeaderNotAvailable.Code // older clients do not know the error (KIP-207)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// sentinelVersions maps each special timestamp, such as -3 for MAX_TIMESTAMP, to the first ListOffsets version that
// supports it.
var sentinelVersions = map[int64]int16{-3: 7, -4: 8, -5: 9, -6: 11}

func (c *conn) listOffset(p service.Partition, at int64, known int32, committed bool, rp *kmsg.ListOffsetsResponseTopicPartition) {
	type found struct {
		offset int64
		state  node.PartitionState
	}
	find := func(where service.Where, t time.Time) (found, error) {
		return awaitErr(func(done func(found, error)) {
			c.f.svc.ListOffset(p, where, t, func(offset int64, state node.PartitionState, err error) { done(found{offset, state}, err) })
		})
	}
	latest := service.Safe
	if committed {
		latest = service.Latest
	}
	var f found
	var err error
	switch at {
	case -1:
		f, err = find(latest, time.Time{})
	case -2, -4: // EARLIEST and EARLIEST_LOCAL, which are the same offset without tiered storage
		f, err = find(service.Earliest, time.Time{})
	case -5, -6: // these special timestamps query tiered storage, which Logbook does not have
		f, err = find(service.Safe, time.Time{})
		f.offset = -1
	case -3:
		var newest time.Time
		if f, err = find(service.Safe, time.Time{}); err == nil {
			if f.offset, newest, err = c.f.svc.Newest(p); err == nil && f.offset >= 0 {
				if committed && f.offset >= f.state.LastStableOffset {
					f.offset = -1
					break
				}
				rp.Timestamp = newest.UnixMilli()
			}
		}
	default:
		if at < 0 {
			rp.ErrorCode = kerr.UnsupportedVersion.Code // an unknown negative timestamp, which a newer protocol version may define
			return
		}
		if f, err = find(service.AtTime, time.UnixMilli(at)); err == nil {
			if f.offset >= f.state.HighWatermark || committed && f.offset >= f.state.LastStableOffset {
				f.offset = -1
				break
			}
			if rp.Timestamp, err = c.timestampAt(p, f.offset); err != nil {
				rp.Timestamp = at
				err = nil
			}
		}
	}
	if err != nil {
		rp.ErrorCode = errorCode(err)
		return
	}
	if rp.ErrorCode = checkEpoch(known, f.state.LeaderEpoch); rp.ErrorCode != 0 {
		return
	}
	rp.Offset = f.offset
	if f.offset >= 0 { // report a leader epoch only if an offset was found
		rp.LeaderEpoch = f.state.LeaderEpoch
		if at != -1 { // as in Kafka, the latest offset has the current epoch
			rp.LeaderEpoch = c.epochAt(p, f.offset, f.state.LeaderEpoch)
		}
	}
}

// epochAt returns the leader epoch of the record at offset, or the current one at the log end.
// Clients order positions by epoch first, so a later epoch would make them take the following
// records for committed. An earlier one would make them see a truncation, so a failed lookup errs
// toward a later one.
func (c *conn) epochAt(p service.Partition, offset int64, current int32) int32 {
	return int32(sort.Search(int(current), func(epoch int) bool {
		found, end, err := c.f.svc.EpochEnd(p, int32(epoch))
		return err == nil && found >= 0 && end > offset
	}))
}

// timestampAt returns the timestamp of the record at offset, in Unix milliseconds.
func (c *conn) timestampAt(p service.Partition, offset int64) (int64, error) {
	got := await(func(done func([]service.Fetched)) {
		c.f.svc.Fetch(service.Fetch{Partitions: []service.FetchPartition{{Partition: p, Offset: offset, MaxBytes: 1}}}, done)
	})
	if got[0].Err != nil {
		return 0, got[0].Err
	}
	for rec, err := range got[0].Records(offset) {
		return rec.Timestamp.UnixMilli(), err
	}
	return -1, nil
}
