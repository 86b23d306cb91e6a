package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

type content struct {
	Text   *string
	Base64 *string
	Size   int
	Cut    bool
}

type shown struct {
	Partition int
	Offset    int64
	Timestamp int64 `json:"timestamp_ms"`
	Key       *content
	Value     *content
	Headers   []struct {
		Name  string
		Value *content
	}
}

type page struct {
	Records []shown
	Next    string
	More    bool
	Scanned int64

	Notes     []string
	Recreated bool
}

func (p page) values() (out []string) {
	for _, r := range p.Records {
		out = append(out, *r.Value.Text)
	}
	return out
}

// recordAt returns a record with a timestamp in Unix milliseconds.
func recordAt(ms int64, key, value string) wire.Record {
	return wire.Record{Timestamp: &ms, Key: []byte(key), Value: []byte(value)}
}

func TestRecordsOfAllPartitionsByTime(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 2)
	s.produce("flights", 0, recordAt(1000, "a", "one"), recordAt(3000, "a", "three"), recordAt(5000, "a", "five"))
	s.produce("flights", 1, recordAt(2000, "b", "two"), recordAt(4000, "b", "four"))
	for _, c := range []struct {
		query []string
		want  string
	}{
		{nil, "five four three two one"},
		{[]string{"order", "oldest"}, "one two three four five"},
		{[]string{"partition", "1"}, "four two"},
		{[]string{"order", "oldest", "from", "1"}, "three four five"},
		{[]string{"from", "1"}, "four three two one"},
		{[]string{"order", "oldest", "from", "1970-01-01T00:00:03Z"}, "three four five"},
		{[]string{"from", "1970-01-01 00:00:03z"}, "two one"},
		{[]string{"order", "oldest", "from", "-1"}, "four five"},
		{[]string{"key", "b"}, "four two"},
		{[]string{"text", "THR"}, "three"},
		{[]string{"key", "a", "text", "four"}, ""},
		{[]string{"order", "oldest", "from", "latest"}, ""},
	} {
		got := get[page](s, "/api/v1/records", append([]string{"topic", "flights"}, c.query...)...)
		assert.Equal(t, c.want, strings.Join(got.values(), " "), c.query)
		assert.False(t, got.More, c.query)
	}
	for _, order := range []string{"newest", "oldest"} { // pagination returns each record exactly once
		var all []string
		next := ""
		for more := true; more; {
			got := get[page](s, "/api/v1/records", "topic", "flights", "limit", "2", "order", order, "at", next)
			all, next, more = append(all, got.values()...), got.Next, got.More
		}
		want := "one two three four five"
		if order == "newest" {
			want = "five four three two one"
		}
		assert.Equal(t, want, strings.Join(all, " "))
	}
	assert.Contains(t, s.requireError(http.StatusNotFound, http.MethodGet, "/api/v1/records?topic=flights&partition=2", nil), "partitions 0 to 1")
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodGet, "/api/v1/records?topic=flights&from=yesterday", nil), "yesterday")
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodGet, "/api/v1/records?topic=flights&at=x", nil), "invalid cursor")
	assert.Contains(t, s.requireError(http.StatusNotFound, http.MethodGet, "/api/v1/records?topic=nothing", nil), "nothing")
}

// A newest-first search that needs several fetches finds each match exactly once.
func TestSearchThroughManyRecords(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("many", 1)
	var batch []wire.Record
	for i := range 5000 {
		value := "hay"
		if i%1000 == 7 {
			value = fmt.Sprint("needle ", i)
		}
		batch = append(batch, recordAt(int64(i), "k", value))
	}
	s.produce("many", 0, batch...)
	got := get[page](s, "/api/v1/records", "topic", "many", "text", "needle")
	assert.Equal(t, []string{"needle 4007", "needle 3007", "needle 2007", "needle 1007", "needle 7"}, got.values())
	assert.Equal(t, int64(5000), got.Scanned)
	assert.False(t, got.More)
	first := get[page](s, "/api/v1/records", "topic", "many", "text", "needle", "limit", "2")
	assert.True(t, first.More)
	rest := get[page](s, "/api/v1/records", "topic", "many", "text", "needle", "at", first.Next)
	assert.Equal(t, got.values(), append(first.values(), rest.values()...))
}

func TestRecordContent(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("odd", 1)
	long := strings.Repeat("é", 10_000)
	s.produce("odd", 0, wire.Record{Key: nil, Value: nil}, wire.Record{Key: []byte{}, Value: []byte{0xff, 0}}, wire.Record{
		Value: []byte(long), Headers: []wire.Header{{Key: "<b>", Value: []byte("<script>")}, {Key: "none"}},
	})
	got := get[page](s, "/api/v1/records", "topic", "odd", "order", "oldest").Records
	require.Len(t, got, 3)
	assert.Nil(t, got[0].Key)
	assert.Nil(t, got[0].Value, "a tombstone")
	assert.Empty(t, *got[1].Key.Text, "an empty key is not null")
	assert.Equal(t, "/wA=", *got[1].Value.Base64)
	assert.True(t, got[2].Value.Cut)
	assert.True(t, strings.HasPrefix(long, *got[2].Value.Text), "truncated at a character boundary")
	assert.Equal(t, len(long), got[2].Value.Size)
	assert.Equal(t, "<script>", *got[2].Headers[0].Value.Text)
	whole := get[shown](s, "/api/v1/record", "topic", "odd", "partition", "0", "offset", "2")
	assert.Equal(t, long, *whole.Value.Text)
	assert.False(t, whole.Value.Cut)
	s.requireError(http.StatusBadRequest, http.MethodGet, "/api/v1/record?topic=odd&partition=0&offset=9", nil)
}

// A long poll at the end of the log returns the next matching record.
func TestWaitForRecords(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("live", 3)
	s.produce("live", 0, recordAt(1, "k", "earlier"))
	now := get[page](s, "/api/v1/records", "topic", "live", "order", "oldest", "from", "latest")
	require.Empty(t, now.Records)
	came := make(chan page)
	go func() {
		came <- get[page](s, "/api/v1/records", "topic", "live", "order", "oldest", "at", now.Next, "wait_ms", "20000", "text", "wanted")
	}()
	s.produce("live", 1, recordAt(2, "k", "another"))
	s.produce("live", 2, recordAt(3, "k", "wanted"))
	assert.Equal(t, []string{"wanted"}, (<-came).values())
}

func TestProduceOverHTTP(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 2)
	text := func(s string) map[string]any { return map[string]any{"text": s} }
	s.requireSuccess(http.MethodPost, "/api/v1/records", map[string]any{
		"topic": "flights", "partition": 1, "key": text("DTW"), "value": text(`{"late":true}`), "headers": []any{map[string]any{"name": "by", "value": text("page")}},
	})
	s.requireSuccess(http.MethodPost, "/api/v1/records", map[string]any{"topic": "flights", "partition": 1, "key": map[string]any{"base64": "AP8="}})
	got := get[page](s, "/api/v1/records", "topic", "flights", "order", "oldest", "partition", "1").Records
	require.Len(t, got, 2)
	assert.Equal(t, "DTW", *got[0].Key.Text)
	assert.Equal(t, "page", *got[0].Headers[0].Value.Text)
	assert.Equal(t, "AP8=", *got[1].Key.Base64)
	assert.Nil(t, got[1].Value)
	for range 2 { // records without a key are distributed round-robin
		s.requireSuccess(http.MethodPost, "/api/v1/records", map[string]any{"topic": "flights", "value": text("turn")})
	}
	assert.Len(t, get[page](s, "/api/v1/records", "topic", "flights", "partition", "0").Records, 1)
	for _, body := range []map[string]any{
		{"topic": "flights", "value": map[string]any{"base64": "%"}}, {"topic": "flights", "value": map[string]any{}},
		{"topic": "flights", "key": map[string]any{"text": "x", "base64": "eA=="}}, {"topic": "__groups", "value": text("x")},
	} {
		s.requireError(http.StatusBadRequest, http.MethodPost, "/api/v1/records", body)
	}
	s.requireError(http.StatusNotFound, http.MethodPost, "/api/v1/records", map[string]any{"topic": "nothing", "value": text("x")})
}

// Reading with from=-N returns the last N data records, even though transaction markers also take up offsets.
func TestLastRecordsOfATransactionalTopic(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 1)
	c := s.client.Stream()
	defer c.Close()
	p, err := c.TransactionalProducer(t.Context(), "shop", stream.TransactionOptions{})
	require.NoError(t, err)
	for _, value := range []string{"a", "b", "c"} {
		require.NoError(t, p.Transact(t.Context(), func(tx *stream.Transaction) error {
			return tx.Append(t.Context(), "flights", record.Record{Value: []byte(value)})
		}))
	}
	require.Eventually(t, func() bool {
		end, _ := s.client.Latest(t.Context(), "flights", 0)
		return end == 6
	}, time.Minute, 10*time.Millisecond, "waiting for the last commit marker")
	assert.Equal(t, []string{"b", "c"}, get[page](s, "/api/v1/records", "topic", "flights", "order", "oldest", "from", "-2").values())
	assert.Equal(t, []planned{{"flights", 0, -1, 2, 4}}, get[[]planned](s, "/api/v1/offsets", "group", "g", "topic", "flights", "to", "-2"))
}
