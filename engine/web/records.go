package web

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// content is a key, value or header value, as text if it is valid UTF-8 and as base64 otherwise.
type content struct {
	Text   *string `json:"text,omitempty" doc:"set for valid UTF-8"`
	Base64 *string `json:"base64,omitempty" doc:"set for binary data"`
	Size   int     `json:"size,omitempty" doc:"full size in bytes; ignored in requests"`
	Cut    bool    `json:"cut,omitempty" doc:"the content is truncated; ignored in requests"`
}

// shown is a record in the JSON form that the HTTP API returns.
type shown struct {
	Partition int       `json:"partition"`
	Offset    int64     `json:"offset"`
	Timestamp int64     `json:"timestamp_ms" doc:"Unix milliseconds"`
	Key       *content  `json:"key,omitempty" doc:"omitted for a null key"`
	Value     *content  `json:"value,omitempty" doc:"omitted for a tombstone"`
	Headers   []headers `json:"headers,omitempty"`
}

type headers struct {
	Name  string   `json:"name"`
	Value *content `json:"value,omitempty"`
}

// Record lists truncate keys, values and headers to these limits.
const (
	previewBytes       = 4 << 10
	previewBinaryBytes = 192
	previewHeaders     = 50
)

// contentOf converts a key or value to its JSON form, truncated to the byte limit. A limit of 0 keeps everything.
func contentOf(data []byte, limit int) *content {
	if data == nil {
		return nil
	}
	c := &content{Size: len(data)}
	if utf8.Valid(data) {
		if limit > 0 && len(data) > limit {
			for data, c.Cut = data[:limit], true; !utf8.Valid(data); {
				data = data[:len(data)-1]
			}
		}
		c.Text = new(string(data))
		return c
	}
	if limit > 0 && len(data) > previewBinaryBytes {
		data, c.Cut = data[:previewBinaryBytes], true
	}
	c.Base64 = new(base64.StdEncoding.EncodeToString(data))
	return c
}

// decode returns the raw bytes of a key, value or header. The argument is the field name to use in error messages.
func (c *content) decode(what string) ([]byte, error) {
	switch {
	case c == nil:
		return nil, nil
	case c.Text != nil && c.Base64 != nil:
		return nil, huma.Error400BadRequest(fmt.Sprintf("the %s has text and base64; give one of them", what))
	case c.Base64 != nil:
		data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(*c.Base64))
		if err != nil {
			return nil, huma.Error400BadRequest(fmt.Sprintf("the %s is not valid base64: %v", what, err))
		}
		return data, nil
	case c.Text != nil:
		return []byte(*c.Text), nil
	}
	return nil, huma.Error400BadRequest(fmt.Sprintf("the %s has neither text nor base64; omit it for null", what))
}

func shownOf(partition int, r wire.Record, limit int) shown {
	out := shown{Partition: partition, Offset: r.Offset, Key: contentOf(r.Key, limit), Value: contentOf(r.Value, limit)}
	if r.Timestamp != nil {
		out.Timestamp = *r.Timestamp
	}
	for i, h := range r.Headers {
		if limit > 0 && i == previewHeaders {
			break
		}
		out.Headers = append(out.Headers, headers{Name: strings.ToValidUTF8(h.Key, "\uFFFD"), Value: contentOf(h.Value, limit)})
	}
	return out
}

type recordsQuery struct {
	Topic     string `query:"topic" required:"true" maxLength:"249"`
	Partition int    `query:"partition" default:"-1" minimum:"-1" doc:"-1: all of them"`
	Order     string `query:"order" default:"newest" enum:"newest,oldest" doc:"newest reads backward, by default from the end; oldest reads forward"`
	From      string `query:"from" maxLength:"64" doc:"start position: earliest, latest, an offset, -N from the end, an RFC 3339 time or an age (90m, 7d)"`
	At        string `query:"at" maxLength:"8000" doc:"cursor: the next field of the previous response"`
	Key       string `query:"key" maxLength:"4096" doc:"only records with this key"`
	Text      string `query:"text" maxLength:"4096" doc:"only records that have this text in the key, the value or a header, ignoring case"`
	Limit     int    `query:"limit" default:"50" minimum:"1" maximum:"500"`
	WaitMS    int    `query:"wait_ms" minimum:"0" maximum:"20000" doc:"with order=oldest: how long to wait for new records"`
}

// page is one page of a topic's records.
type page struct {
	Records []shown `json:"records" doc:"merged by timestamp, in offset order within a partition"`
	Next    string  `json:"next" doc:"cursor for the next page; pass it as at"`
	More    bool    `json:"more" doc:"more records remain to be scanned"`
	Scanned int64   `json:"scanned" doc:"number of records scanned"`
}

// maxScanPartitions is the maximum number of partitions in one scan.
const maxScanPartitions = 200

func (a *api) records(ctx context.Context, c *client.Client, q *recordsQuery) (page, error) {
	if err := a.authorize(ctx, "fetch", wire.Fetch{Topic: q.Topic}); err != nil {
		return page{}, err
	}
	if service.IsInternal(q.Topic) {
		return page{}, huma.Error400BadRequest(fmt.Sprintf("cannot read internal topic %q", q.Topic))
	}
	t, err := c.Topic(ctx, q.Topic)
	if err != nil {
		return page{}, err
	}
	s := &scan{c: c, topic: q.Topic, newest: q.Order != "oldest", limit: q.Limit, matches: matcher(q.Key, q.Text)}
	if q.Partition >= 0 {
		if q.Partition >= len(t.Partitions) {
			return page{}, huma.Error404NotFound(fmt.Sprintf("topic %q has partitions 0 to %d, and no partition %d", q.Topic, len(t.Partitions)-1, q.Partition))
		}
		s.parts = []*partitionScan{{id: q.Partition}}
	} else {
		if len(t.Partitions) > maxScanPartitions {
			return page{}, huma.Error400BadRequest(fmt.Sprintf("topic %q has %d partitions, but a request can read at most %d; select one partition",
				q.Topic, len(t.Partitions), maxScanPartitions))
		}
		for i := range t.Partitions {
			s.parts = append(s.parts, &partitionScan{id: i})
		}
	}
	if err := s.seek(ctx, q); err != nil {
		return page{}, err
	}
	out, err := a.runScan(ctx, s)
	for wait := time.Now().Add(time.Duration(q.WaitMS) * time.Millisecond); err == nil && len(out) == 0 && !s.newest && !s.hasMore() && time.Now().Before(wait); {
		if !a.awaitRecords(ctx, s, time.Until(wait)) {
			break
		}
		for _, p := range s.parts {
			p.end = max(p.end, p.at+1) // new records have arrived; raise the cached end offset so that the scan fetches again
		}
		out, err = a.runScan(ctx, s)
	}
	if err != nil {
		return page{}, err
	}
	r := page{Records: []shown{}, Next: s.cursor(), More: s.hasMore(), Scanned: s.scanned}
	return page{Records: append(r.Records, out...), Next: r.Next, More: r.More, Scanned: r.Scanned}, nil
}

// maxScans limits concurrent record searches, each of which can keep the brokers busy for up to scanTime.
const maxScans = 8

// runScan runs a record search, first waiting if maxScans searches are already running.
func (a *api) runScan(ctx context.Context, s *scan) ([]shown, error) {
	select {
	case a.scans <- struct{}{}:
		defer func() { <-a.scans }()
		return s.run(ctx)
	case <-time.After(2 * scanTime):
		return nil, huma.Error429TooManyRequests(fmt.Sprintf("the limit of %d concurrent searches is reached; try again", maxScans))
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// awaitRecords long-polls the scan's partitions and reports whether any has new records.
func (a *api) awaitRecords(ctx context.Context, s *scan, wait time.Duration) bool {
	c, err := a.clientFor(callerOf(ctx)) // use a separate client, so that closing it cancels the remaining long polls
	if err != nil {
		return false
	}
	defer c.Close()
	came := make(chan bool, len(s.parts))
	for _, p := range s.parts {
		go func() {
			r, err := c.Fetch(ctx, s.topic, p.id, p.at, 1, wait)
			// Treat a failed fetch like new records, to end the wait. The caller then fetches again and reports the error.
			came <- err != nil || len(r.Records) > 0 || r.NextOffset > p.at
		}()
	}
	for range s.parts {
		select {
		case some := <-came:
			if some {
				return true
			}
		case <-a.shutdown:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return false
}

type recordQuery struct {
	Topic     string `query:"topic" required:"true" maxLength:"249"`
	Partition int    `query:"partition" required:"true" minimum:"0"`
	Offset    int64  `query:"offset" required:"true" minimum:"0"`
}

// record returns one record without truncation.
func (a *api) record(ctx context.Context, c *client.Client, q *recordQuery) (shown, error) {
	if err := a.authorize(ctx, "fetch", wire.Fetch{Topic: q.Topic}); err != nil {
		return shown{}, err
	}
	r, err := c.Fetch(ctx, q.Topic, q.Partition, q.Offset, 1, 0)
	if err != nil {
		return shown{}, err
	}
	if len(r.Records) == 0 || r.Records[0].Offset != q.Offset {
		return shown{}, huma.Error404NotFound(fmt.Sprintf("%s/%d has no record at offset %d", q.Topic, q.Partition, q.Offset))
	}
	return shownOf(q.Partition, r.Records[0], 0), nil
}

type produceQuery struct {
	Body struct {
		Topic     string    `json:"topic" maxLength:"249"`
		Partition *int      `json:"partition,omitempty" minimum:"0" doc:"default: by key, or round-robin without one"`
		Key       *content  `json:"key,omitempty" doc:"omit for a null key"`
		Value     *content  `json:"value,omitempty" doc:"omit for a tombstone"`
		Headers   []headers `json:"headers,omitempty"`
	}
}

func (a *api) produce(ctx context.Context, c *client.Client, q *produceQuery) (wire.ProduceReply, error) {
	b := &q.Body
	if err := a.authorize(ctx, "produce", wire.Produce{Topic: b.Topic}); err != nil {
		return wire.ProduceReply{}, err
	}
	if service.IsInternal(b.Topic) {
		return wire.ProduceReply{}, huma.Error400BadRequest(fmt.Sprintf("cannot produce to internal topic %q", b.Topic))
	}
	var r wire.Record
	var err error
	if r.Key, err = b.Key.decode("key"); err != nil {
		return wire.ProduceReply{}, err
	}
	if r.Value, err = b.Value.decode("value"); err != nil {
		return wire.ProduceReply{}, err
	}
	for _, h := range b.Headers {
		value, err := h.Value.decode(fmt.Sprintf("header %q", h.Name))
		if err != nil {
			return wire.ProduceReply{}, err
		}
		r.Headers = append(r.Headers, wire.Header{Key: h.Name, Value: value})
	}
	partition := client.AnyPartition
	if b.Partition != nil {
		partition = *b.Partition
	}
	if partition == client.AnyPartition && r.Key == nil {
		t, err := c.Topic(ctx, b.Topic)
		if err != nil {
			return wire.ProduceReply{}, err
		}
		// Choose the round-robin partition here, not in the client. Each HTTP request gets a new client, which does not know
		// which partition was used last.
		partition = a.roundRobin.Take(b.Topic, len(t.Partitions))
	}
	at, err := c.Produce(ctx, b.Topic, partition, "", r)
	return wire.ProduceReply{Partition: at.Partition, Offset: at.Offset, Timestamp: at.Timestamp.UnixMilli()}, err
}

func recordRoutes(h huma.API, a *api) {
	registerWithClient(h, a, http.MethodGet, "records", apiPath+"records", "Reads a page of records, forward or backward, filtered by key or text", a.records)
	registerWithClient(h, a, http.MethodGet, "record", apiPath+"record", "Reads one complete record", a.record)
	registerWithClient(h, a, http.MethodPost, "produce", apiPath+"records", "Produces a record", a.produce)
}

// parseCursor parses the partition:offset list that scan.cursor returns.
func parseCursor(s string) (map[int]int64, error) {
	out := map[int]int64{}
	for part := range strings.SplitSeq(s, ",") {
		id, at, ok := strings.Cut(part, ":")
		p, err := strconv.Atoi(id)
		offset, err2 := strconv.ParseInt(at, 10, 64)
		if _, twice := out[p]; !ok || err != nil || err2 != nil || offset < 0 || twice {
			return nil, huma.Error400BadRequest(fmt.Sprintf("invalid cursor %q; at must be the next field of an earlier response", s))
		}
		out[p] = offset
	}
	return out, nil
}
