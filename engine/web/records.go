package web

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/schedule"
	"logbook/engine/internal/stall"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/stream"
	"logbook/engine/topic"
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
	Timestamp int64     `json:"timestamp_ms" doc:"Unix milliseconds; -1 if the record has no timestamp"`
	Key       *content  `json:"key,omitempty" doc:"omitted for a null key"`
	Value     *content  `json:"value,omitempty" doc:"omitted for a tombstone"`
	Headers   []headers `json:"headers,omitempty"`

	DecodedKey   *content `json:"decoded_key,omitempty" doc:"the key as JSON, if the broker's schema registry has its schema"`
	DecodedValue *content `json:"decoded_value,omitempty" doc:"the value as JSON, if the broker's schema registry has its schema"`
	DecodeError  string   `json:"decode_error,omitempty" doc:"why the key or value could not be decoded"`
	Field        *content `json:"field,omitempty" doc:"the value, as text, of the field that the request's field parameter names"`

	Export *exported `json:"export,omitempty" doc:"set with export=true; a list omits it for a record of over 4 KiB or 50 headers"`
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

func shownOf(r *query.Record, conditions []query.Condition, limit int, export bool) shown {
	out := shown{
		Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Key: contentOf(r.Key, limit), Value: contentOf(r.Value, limit),
		DecodedKey: contentOf(r.DecodedKey, limit), DecodedValue: contentOf(r.DecodedValue, limit),
	}
	if r.Err != nil {
		out.DecodeError = r.Err.Error()
	}
	if export {
		out.Export = exportOf(r, conditions, limit)
	}
	for _, c := range conditions {
		out.Field = contentOf([]byte(c.Column.Value(r).String()), limit)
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
	Search
	Limit  int  `query:"limit" default:"50" minimum:"1" maximum:"500"`
	WaitMS int  `query:"wait_ms" minimum:"0" maximum:"20000" doc:"with order=oldest: how long to wait for new records"`
	Export bool `query:"export" doc:"also return each record as a line of JSON Lines and of CSV"`
}

// page is one page of a topic's records.
type page struct {
	Records []shown  `json:"records" doc:"merged by timestamp, in offset order within a partition"`
	Next    string   `json:"next" doc:"cursor for the next page; pass it as at"`
	More    bool     `json:"more" doc:"more records remain to be scanned"`
	Scanned int64    `json:"scanned" doc:"number of records between the start of this page and that of the next"`
	Notes   []string `json:"notes,omitempty" doc:"what the result may leave out, such as the records behind an open transaction; a count is for this page"`

	TopicID   string `json:"topic_id" doc:"the id of the topic that was read"`
	End       int64  `json:"end" doc:"the sum of the selected partitions' high watermarks; it grows when records arrive"`
	Recreated bool   `json:"recreated,omitempty" doc:"the cursor is from a deleted topic, so this page starts the new one"`
}

func (a *api) records(ctx context.Context, c *client.Client, q *recordsQuery) (page, error) {
	out, err := a.readPage(ctx, c, *q, a.decoder)

	// A list can do with the stored bytes, but a search of them would miss matches.
	e, undecoded := errors.AsType[*query.DecoderError](err)
	if undecoded && q.Key == "" && q.Text == "" && q.Field == "" {
		out, err = a.readPage(ctx, c, *q, nil)
		out.Notes = append(out.Notes, e.Message)
	}
	return out, err
}

// readPage reads one page. If the request allows it, it waits for records instead of returning none.
func (a *api) readPage(ctx context.Context, c *client.Client, q recordsQuery, decoder query.Decoder) (out page, err error) {
	for until := time.Now().Add(time.Duration(q.WaitMS) * time.Millisecond); ; q.At = out.Next {
		s, err := a.newScan(ctx, c, q.Search, decoder, false)
		if err != nil {
			return page{}, err
		}
		if out.Records, err = a.fillPage(ctx, s, q.Limit, q.Export); err != nil {
			return page{}, err
		}

		out.Next, out.More, out.Recreated = s.cursor().String(), s.More(), s.recreated
		out.Scanned += s.Passed()
		out.TopicID, out.End = s.topic.ID.String(), s.end()
		problems := s.settle() + len(s.skipped)
		isDone := len(out.Records)+problems > 0 || out.More || s.Backward || !time.Now().Before(until)
		if isDone || !a.awaitRecords(ctx, s, time.Until(until)) {
			out.Notes = s.notes(ctx)
			return out, nil
		}
	}
}

// fillPage reads until it has limit records, or none are left, or time is up.
func (a *api) fillPage(ctx context.Context, s *scan, limit int, export bool) ([]shown, error) {
	if err := a.scans.acquire(ctx); err != nil {
		return nil, err
	}
	defer a.scans.release()

	until := time.Now().Add(scanTime)
	s.Limit, s.Matcher.Paged = limit, true
	s.Pause = func() bool { return time.Now().After(until) || s.Matcher.Pending() > maxProblems }

	out := []shown{}
	for len(out) < limit {
		r, err := s.Next(ctx)
		if errors.Is(err, query.ErrPaused) || (r == nil && err == nil) {
			break
		}
		if err != nil {
			return nil, err
		}
		out = append(out, shownOf(r, s.Matcher.Fields, previewBytes, export))
	}
	return out, nil
}

// topicCheckInterval is how often a long poll looks for added partitions and a recreated topic.
const topicCheckInterval = 250 * time.Millisecond

// awaitRecords long-polls the scan's partitions, and reports whether another scan may find more.
func (a *api) awaitRecords(ctx context.Context, s *scan, wait time.Duration) bool {
	c, err := a.clientFor(callerOf(ctx)) // use a separate client, so that closing it cancels the remaining long polls
	if err != nil {
		return false
	}
	defer c.Close()

	came := make(chan bool, len(s.Spans))
	for i, offset := range s.Positions() {
		go func() {
			p := s.Spans[i].Bounds.Partition
			r, err := c.Fetch(ctx, p.Topic, p.ID, offset, 1, wait)
			// Treat a failed fetch like new records, to end the wait. The caller then fetches again and reports the error.
			came <- err != nil || len(r.Records) > 0 || r.NextOffset > offset
		}()
	}

	check := time.NewTicker(topicCheckInterval)
	defer check.Stop()
	for waiting := len(s.Spans); waiting > 0; {
		select {
		case some := <-came:
			if some {
				return true
			}
			waiting--
		case <-check.C:
			t := a.b.Service().Image().Topic(s.topic.Name)
			if t == nil || t.ID != s.topic.ID || len(t.Partitions) != len(s.topic.Partitions) {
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
	Expectation
	Topic     string `query:"topic" required:"true" maxLength:"249"`
	Partition int    `query:"partition" required:"true" minimum:"0"`
	Offset    int64  `query:"offset" required:"true" minimum:"0"`
	Field     string `query:"field" maxLength:"4096" doc:"a search's PATH=VALUE, to include that field"`
	Export    bool   `query:"export" doc:"also return the record as a line of JSON Lines and of CSV"`
}

// record returns one record without truncation.
func (a *api) record(ctx context.Context, c *client.Client, q *recordQuery) (shown, error) {
	if err := a.authorize(ctx, "fetch", wire.Fetch{Topic: q.Topic}); err != nil {
		return shown{}, err
	}
	filter, err := Search{Field: q.Field}.filter()
	if err != nil {
		return shown{}, err
	}
	r, err := c.Fetch(ctx, q.Topic, q.Partition, q.Offset, 1, 0)
	if err = cmp.Or(a.checkTopicID(q.Topic, q.Expectation), err); err != nil {
		return shown{}, err
	}
	if len(r.Records) == 0 || r.Records[0].Offset != q.Offset {
		return shown{}, huma.Error404NotFound(fmt.Sprintf("%s/%d has no record at offset %d", q.Topic, q.Partition, q.Offset))
	}
	found := query.NewRecord(stream.Partition{Topic: q.Topic, ID: q.Partition}, r.Records[0].Record())
	if err := query.NewMatcher(query.Query{Decoder: a.decoder}).Decode(ctx, &found); err != nil {
		found.Err = err // the stored bytes are still useful
	}
	return shownOf(&found, filter.Fields, 0, q.Export), nil
}

type produceQuery struct {
	IdempotencyKey string `header:"Idempotency-Key" maxLength:"200" doc:"a repeat with the same key and body gets the first result, and stores nothing"`

	Body struct {
		Topic     string    `json:"topic" maxLength:"249"`
		Partition *int      `json:"partition,omitempty" minimum:"0" doc:"default: by key, or round-robin without one"`
		Key       *content  `json:"key,omitempty" doc:"omit for a null key"`
		Value     *content  `json:"value,omitempty" doc:"omit for a tombstone"`
		Headers   []headers `json:"headers,omitempty"`
	}
}

func (a *api) produce(ctx context.Context, c *client.Client, q *produceQuery) (wire.ProduceReply, error) {
	if err := a.authorize(ctx, "produce", wire.Produce{Topic: q.Body.Topic}); err != nil {
		return wire.ProduceReply{}, err
	}
	if q.IdempotencyKey == "" {
		return a.store(ctx, c, q)
	}

	return a.produced.once(callerOf(ctx).User, q, func() (wire.ProduceReply, error) {
		// A repeat needs the result, even if this request's connection has closed.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
		defer cancel()
		return a.store(ctx, c, q)
	})
}

func (a *api) store(ctx context.Context, c *client.Client, q *produceQuery) (wire.ProduceReply, error) {
	b := &q.Body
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
	partition, err := a.choosePartition(ctx, c, b.Topic, b.Partition, r.Key)
	if err != nil {
		return wire.ProduceReply{}, err
	}
	if err := a.awaitLeader(ctx, stream.Partition{Topic: b.Topic, ID: partition}); err != nil {
		return wire.ProduceReply{}, err
	}

	at, err := c.Produce(ctx, b.Topic, partition, "", r)
	return wire.ProduceReply{Partition: at.Partition, Offset: at.Offset, Timestamp: at.Timestamp.UnixMilli()}, err
}

// choosePartition returns the given partition, or else the one for a key. The round-robin state is
// here, because each HTTP request gets a new client.
func (a *api) choosePartition(ctx context.Context, c *client.Client, name string, given *int, key []byte) (int, error) {
	if given != nil {
		return *given, nil
	}
	t, err := c.Topic(ctx, name)
	if err != nil {
		return 0, err
	}
	if key == nil {
		return a.roundRobin.Take(name, len(t.Partitions)), nil
	}

	partitioner, err := topic.PartitionerByName(t.Partitioner)
	if err != nil {
		return 0, err
	}
	return partitioner.Partition(key, len(t.Partitions)), nil
}

// awaitLeader refuses a record for a partition that stays without a leader. Once the record has
// been sent, a failure no longer proves that it was not stored.
func (a *api) awaitLeader(ctx context.Context, p stream.Partition) error {
	ctx, cancel := stall.WithTimeout(ctx, retryTimeout)
	defer cancel()
	for {
		assignment, exists := a.b.Service().Image().Assignment(p)
		if !exists || assignment.Leader != replica.None {
			return nil
		}

		if schedule.Sleep(ctx, topicCheckInterval) != nil {
			err := huma.Error503ServiceUnavailable(fmt.Sprintf("%v has no leader, so the record was not stored; try again", p))
			return huma.ErrorWithHeaders(err, http.Header{"Retry-After": {"3"}})
		}
	}
}

func recordRoutes(h huma.API, a *api) {
	registerWithClient(h, a, http.MethodGet, "records", apiPath+"records",
		"Reads a page of records, forward or backward, filtered by key, text or field", a.records)
	registerWithClient(h, a, http.MethodGet, "record", apiPath+"record", "Reads one complete record", a.record)
	registerWithClient(h, a, http.MethodPost, "produce", apiPath+"records", "Produces a record", a.produce)
}
