package kafka

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// In an incremental fetch session (KIP-227), requests and responses list only the partitions that changed. Here a
// session belongs to its connection. A client that reconnects starts a new one, which the protocol always allows.

// Limits on the number of partitions per session and across all sessions.
const (
	maxSessionPartitions      = 20_000
	maxTotalSessionPartitions = 1_000_000
)

// fetchSessions is the state shared by all fetch sessions of a broker.
type fetchSessions struct {
	lastID     atomic.Int32
	partitions atomic.Int64 // number of partitions cached by all sessions
}

// sessionKey identifies a partition by topic name or topic ID, depending on the request version.
type sessionKey struct {
	topic     string
	id        [16]byte
	partition int32
}

// sessionPartition is the cached state of one partition in a fetch session.
type sessionPartition struct {
	key                  sessionKey
	request              kmsg.FetchRequestTopicPartition
	sent                 bool // whether a response has given the client this partition's high watermark and other offsets
	hw, stable, logStart int64
}

// fetchSession is the incremental fetch session of one connection.
type fetchSession struct {
	id, nextEpoch int32
	order         []*sessionPartition
	parts         map[sessionKey]*sessionPartition
}

// resolveSession returns the session of a fetch, or nil, and expands q.Topics to all partitions of the session. If
// incremental is true, the response may omit unchanged partitions.
func (c *conn) resolveSession(q *kmsg.FetchRequest) (session *fetchSession, incremental bool, code int16) {
	s := c.session
	switch {
	case q.Version < 7:
		return nil, false, 0
	case q.SessionEpoch == -1: // epoch -1 requests a full fetch without a session, and closes the given session
		if s != nil && q.SessionID == s.id {
			c.closeSession()
		}
		return nil, false, 0
	case q.SessionEpoch == 0:
		c.closeSession()
		c.createSession(q)
		return c.session, false, 0
	case s == nil || q.SessionID != s.id:
		return nil, false, kerr.FetchSessionIDNotFound.Code
	case q.SessionEpoch != s.nextEpoch:
		return nil, false, kerr.InvalidFetchSessionEpoch.Code
	}
	s.nextEpoch++
	if s.nextEpoch <= 0 {
		s.nextEpoch = 1
	}
	before := len(s.order)
	for _, t := range q.ForgottenTopics {
		for _, p := range t.Partitions {
			delete(s.parts, sessionKey{t.Topic, t.TopicID, p})
		}
	}
	if len(s.parts) < len(s.order) {
		kept := s.order[:0]
		for _, p := range s.order {
			if s.parts[p.key] == p {
				kept = append(kept, p)
			}
		}
		clear(s.order[len(kept):])
		s.order = kept
	}
	s.updatePartitions(q)
	c.f.sessions.partitions.Add(int64(len(s.order) - before))
	// A session that grows beyond the partition limit is closed. The error code makes the client retry with a full fetch.
	if len(s.order) > maxSessionPartitions {
		c.closeSession()
		return nil, false, kerr.FetchSessionIDNotFound.Code
	}
	q.Topics = s.requestTopics()
	return s, true, 0
}

// createSession starts a session with the request's partitions, unless that would exceed a limit.
func (c *conn) createSession(q *kmsg.FetchRequest) {
	n := 0
	for _, t := range q.Topics {
		n += len(t.Partitions)
	}
	if n == 0 || n > maxSessionPartitions || c.f.sessions.partitions.Load()+int64(n) > maxTotalSessionPartitions {
		return
	}
	id := c.f.sessions.lastID.Add(1) & 0x7fffffff
	if id == 0 {
		id = c.f.sessions.lastID.Add(1) & 0x7fffffff
	}
	s := &fetchSession{id: id, nextEpoch: 1, parts: map[sessionKey]*sessionPartition{}}
	s.updatePartitions(q)
	// A request that lists a partition twice is served without a session.
	if len(s.order) < n {
		return
	}
	c.f.sessions.partitions.Add(int64(n))
	c.session = s
}

// closeSession discards the connection's fetch session.
func (c *conn) closeSession() {
	if c.session != nil {
		c.f.sessions.partitions.Add(-int64(len(c.session.order)))
		c.session = nil
	}
}

// updatePartitions adds the request's partitions to the session or updates their fetch positions.
func (s *fetchSession) updatePartitions(q *kmsg.FetchRequest) {
	for _, t := range q.Topics {
		for _, asked := range t.Partitions {
			key := sessionKey{t.Topic, t.TopicID, asked.Partition}
			p := s.parts[key]
			if p == nil {
				p = &sessionPartition{key: key}
				s.parts[key] = p
				s.order = append(s.order, p)
			}
			p.request = asked
		}
	}
}

// requestTopics returns the session's partitions in the form of a full fetch request.
func (s *fetchSession) requestTopics() (out []kmsg.FetchRequestTopic) {
	for _, p := range s.order {
		n := len(out)
		if n == 0 || out[n-1].Topic != p.key.topic || out[n-1].TopicID != p.key.id {
			out = append(out, kmsg.FetchRequestTopic{Topic: p.key.topic, TopicID: p.key.id})
			n++
		}
		out[n-1].Partitions = append(out[n-1].Partitions, p.request)
	}
	return out
}

// trimResponse caches the offsets in r and, if incremental is true, removes unchanged partitions. For fairness,
// partitions that returned records move to the end of the fetch order.
func (s *fetchSession) trimResponse(r *kmsg.FetchResponse, incremental bool) {
	r.SessionID = s.id
	var first, last []*sessionPartition
	topics := r.Topics[:0]
	i := 0
	for _, t := range r.Topics {
		parts := t.Partitions[:0]
		for _, rp := range t.Partitions {
			p := s.order[i] // the response lists partitions in the same order as the session
			i++
			unchanged := p.sent && rp.ErrorCode == 0 && len(rp.RecordBatches) == 0 && rp.PreferredReadReplica < 0 &&
				rp.HighWatermark == p.hw && rp.LastStableOffset == p.stable && rp.LogStartOffset == p.logStart
			p.sent, p.hw, p.stable, p.logStart = rp.ErrorCode == 0, rp.HighWatermark, rp.LastStableOffset, rp.LogStartOffset
			if len(rp.RecordBatches) > 0 {
				last = append(last, p)
			} else {
				first = append(first, p)
			}
			if !incremental || !unchanged {
				parts = append(parts, rp)
			}
		}
		t.Partitions = parts
		if len(parts) > 0 {
			topics = append(topics, t)
		}
	}
	r.Topics = topics
	s.order = append(append(s.order[:0], first...), last...)
}
