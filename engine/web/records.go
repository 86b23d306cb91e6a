package web

import (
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
	"logbook/engine/internal/query"
	"logbook/engine/service"
	"logbook/engine/stream"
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
	Topic     string `query:"topic" required:"true" maxLength:"249"`
	Partition int    `query:"partition" default:"-1" minimum:"-1" doc:"-1: all of them"`
	Order     string `query:"order" default:"newest" enum:"newest,oldest" doc:"newest reads backward, by default from the end; oldest reads forward"`
	From      string `query:"from" maxLength:"64" doc:"start position: earliest, latest, an offset, -N from the end, an RFC 3339 time or an age (90m, 7d)"`
	At        string `query:"at" maxLength:"8000" doc:"cursor: the next field of the previous response"`
	Key       string `query:"key" maxLength:"4096" doc:"only records with this key"`
	Text      string `query:"text" maxLength:"4096" doc:"only records that have this text in the key, the value or a header, ignoring case"`
	Field     string `query:"field" maxLength:"4096" doc:"only records in which a JSON field has a value, as PATH=VALUE: payment.status=failed"`
	Limit     int    `query:"limit" default:"50" minimum:"1" maximum:"500"`
	WaitMS    int    `query:"wait_ms" minimum:"0" maximum:"20000" doc:"with order=oldest: how long to wait for new records"`
	Export    bool   `query:"export" doc:"also return each record as a line of JSON Lines and of CSV"`
}

func (q *recordsQuery) filter() (query.Query, error) {
	filter := query.Query{Key: q.Key, Text: q.Text}
	if q.Field != "" {
		c, err := query.ParseCondition(q.Field)
		if err != nil {
			return filter, huma.Error400BadRequest(err.Error())
		}
		filter.Fields = []query.Condition{c}
	}
	return filter, nil
}

// page is one page of a topic's records.
type page struct {
	Records []shown  `json:"records" doc:"merged by timestamp, in offset order within a partition"`
	Next    string   `json:"next" doc:"cursor for the next page; pass it as at"`
	More    bool     `json:"more" doc:"more records remain to be scanned"`
	Scanned int64    `json:"scanned" doc:"number of records scanned"`
	Notes   []string `json:"notes,omitempty" doc:"what the result may leave out, such as the records behind an open transaction; a count is for this page"`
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
	var partitions []stream.Partition
	for id := range t.Partitions {
		if q.Partition < 0 || id == q.Partition {
			partitions = append(partitions, stream.Partition{Topic: q.Topic, ID: id})
		}
	}
	if len(partitions) == 0 {
		return page{}, huma.Error404NotFound(fmt.Sprintf("topic %q has partitions 0 to %d, and no partition %d", q.Topic, len(t.Partitions)-1, q.Partition))
	}
	if len(partitions) > maxScanPartitions {
		return page{}, huma.Error400BadRequest(fmt.Sprintf("topic %q has %d partitions, but a request can read at most %d; select one partition",
			q.Topic, len(t.Partitions), maxScanPartitions))
	}
	out, err := a.readPage(ctx, c, *q, partitions, a.decoder)
	if e, ok := errors.AsType[*query.DecoderError](err); ok {
		if q.Key != "" || q.Text != "" || q.Field != "" { // a search of undecoded records would miss matches
			return page{}, huma.Error503ServiceUnavailable(e.Message)
		}
		out, err = a.readPage(ctx, c, *q, partitions, nil)
		out.Notes = append(out.Notes, e.Message)
	}
	return out, err
}

// readPage scans the partitions. If the request allows it, it waits for new records instead of returning none.
func (a *api) readPage(ctx context.Context, c *client.Client, q recordsQuery, partitions []stream.Partition, decoder query.Decoder) (out page, err error) {
	for until := time.Now().Add(time.Duration(q.WaitMS) * time.Millisecond); ; q.At = out.Next {
		s, err := newScan(ctx, c, &q, partitions, decoder)
		if err != nil {
			return page{}, err
		}
		if out.Records, err = a.runScan(ctx, s, q.Export); err != nil {
			return page{}, err
		}
		out.Next, out.More, out.Scanned = formatCursor(s), s.More(), out.Scanned+s.Scanned
		unread := settle(s)
		if len(out.Records)+unread > 0 || out.More || s.Backward || !time.Now().Before(until) || !a.awaitRecords(ctx, s, time.Until(until)) {
			s.Transport = callerTransport{s.Transport, a}
			out.Notes = s.Notes(ctx)
			return out, nil
		}
	}
}

// awaitRecords long-polls the scan's partitions and reports whether any has new records.
func (a *api) awaitRecords(ctx context.Context, s *query.Scan, wait time.Duration) bool {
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
	for range s.Spans {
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
	Field     string `query:"field" maxLength:"4096" doc:"a search's PATH=VALUE, to include that field"`
	Export    bool   `query:"export" doc:"also return the record as a line of JSON Lines and of CSV"`
}

// record returns one record without truncation.
func (a *api) record(ctx context.Context, c *client.Client, q *recordQuery) (shown, error) {
	if err := a.authorize(ctx, "fetch", wire.Fetch{Topic: q.Topic}); err != nil {
		return shown{}, err
	}
	filter, err := (&recordsQuery{Field: q.Field}).filter()
	if err != nil {
		return shown{}, err
	}
	r, err := c.Fetch(ctx, q.Topic, q.Partition, q.Offset, 1, 0)
	if err != nil {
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
	registerWithClient(h, a, http.MethodGet, "records", apiPath+"records",
		"Reads a page of records, forward or backward, filtered by key, text or field", a.records)
	registerWithClient(h, a, http.MethodGet, "record", apiPath+"record", "Reads one complete record", a.record)
	registerWithClient(h, a, http.MethodPost, "produce", apiPath+"records", "Produces a record", a.produce)
}
