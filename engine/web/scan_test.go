package web_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/wire"
	"logbook/engine/workbench"
)

// readPages returns the values of all pages of a search.
func (s *site) readPages(query ...string) (values []string) {
	for p := (page{More: true}); p.More; {
		p = get[page](s, "/api/v1/records", append(query, "at", p.Next)...)
		values = append(values, p.values()...)
	}
	return values
}

// fill produces records with the values PREFIX 0 and up to a partition.
func (s *site) fill(topic string, partition int, prefix string, n int) {
	records := make([]wire.Record, n)
	for i := range records {
		records[i].Value = fmt.Append(nil, prefix, " ", i)
	}
	s.produce(topic, partition, records...)
}

func (s *site) recreateTopic(name string, partitions int) {
	require.NoError(s.t, s.client.DeleteTopic(s.t.Context(), name))
	s.createTopic(name, partitions)
}

func (s *site) growTopic(name string, partitions int) {
	require.NoError(s.t, s.client.AlterTopic(s.t.Context(), wire.AlterTopic{Name: name, Partitions: partitions}))
}

// From any position, in either direction, the pages have the records that a query selects.
func TestPagesAgreeWithQueries(t *testing.T) {
	s, random := startSite(t, 1, nil, nil), rand.New(rand.NewPCG(1, 1))
	s.createTopic("t", 3)
	for partition := range 3 {
		records := make([]wire.Record, 40)
		for i := range records {
			ms := max(-1, random.Int64N(11_000)-1000) // out of order, and sometimes none
			records[i] = recordAt(ms, fmt.Sprint(random.IntN(3)), fmt.Sprint(partition, "/", i))
		}
		s.produce("t", partition, records...)
	}

	log := s.client.Stream()
	defer log.Close()
	selected := func(q workbench.Query) (values []string) {
		for r, err := range workbench.Records(t.Context(), log, "t", q) {
			require.NoError(t, err)
			values = append(values, string(r.Value))
		}
		require.NotEmpty(t, values)
		return values
	}

	for _, from := range []string{"1970-01-01T00:00:08Z", "1970-01-01T00:00:02Z", "-4", "-10001"} {
		for _, key := range []string{"", "1"} {
			search := []string{"topic", "t", "from", from, "key", key, "limit", "20"}
			forward := s.readPages(append(search, "order", "oldest")...)
			assert.ElementsMatch(t, selected(workbench.Query{From: from, Key: key}), forward, search)
			if from != "-10001" {
				assert.ElementsMatch(t, selected(workbench.Query{Until: from, Key: key}), s.readPages(search...), search)
			}
		}
	}
}

func TestCursorKeepsTheTime(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	now := time.Now().UnixMilli()
	s.produce("t", 0, recordAt(now, "k", "a"), recordAt(now, "k", "b"), recordAt(1, "k", "old"), recordAt(now, "k", "c"))

	first := get[page](s, "/api/v1/records", "topic", "t", "order", "oldest", "from", "1d", "limit", "1")
	for _, from := range []string{"", "1ms"} {
		rest := get[page](s, "/api/v1/records", "topic", "t", "order", "oldest", "from", from, "at", first.Next)
		assert.Equal(t, []string{"b", "c"}, rest.values())
	}
}

func TestCursorFollowsTheTopic(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "earlier", 2)
	var last page
	next := func(waitMS string) page {
		last = get[page](s, "/api/v1/records", "topic", "t", "order", "oldest", "from", "latest", "at", last.Next, "wait_ms", waitMS)
		return last
	}
	require.Empty(t, next("0").Records)

	s.growTopic("t", 2)
	s.fill("t", 1, "added", 2)
	assert.Equal(t, []string{"added 0", "added 1"}, next("20000").values())

	s.fill("t", 0, "missed", 3)
	_, err := s.client.DeleteRecords(t.Context(), "t", 0, 5)
	require.NoError(t, err)
	assert.Equal(t, []string{"the oldest records of t/0 were deleted before they could be read"}, next("20000").Notes)

	old := last.Next
	s.recreateTopic("t", 1)
	s.fill("t", 0, "new", 8)
	assert.Len(t, next("20000").Records, 8)
	assert.True(t, last.Recreated)
	assert.Equal(t, []string{"the topic was deleted and recreated; reading it from the start"}, last.Notes)
	assert.Empty(t, next("0").Notes)
	assert.Contains(t, s.requireError(http.StatusConflict, http.MethodGet, "/api/v1/records?topic=t&at="+old, nil), "search again")

	last.Next = "0:20"
	assert.Contains(t, next("20000").Notes[0], "t/0 now ends at offset 8, although it was read up to 20")
}

func TestPagesScanEachRecordOnce(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 3)
	for partition := range 3 {
		var records []wire.Record
		for i := range 400 {
			records = append(records, recordAt(int64(1+i*(partition+1)), fmt.Sprint(i%(3+partition)), "v"))
		}
		s.produce("t", partition, records...)
	}

	for _, order := range []string{"newest", "oldest"} {
		for _, key := range []string{"", "0", "4", "none"} {
			var scanned int64
			for p := (page{More: true}); p.More; {
				p = get[page](s, "/api/v1/records", "topic", "t", "order", order, "key", key, "at", p.Next)
				scanned += p.Scanned
			}
			assert.EqualValues(t, 1200, scanned, "order %s, key %q", order, key)
		}
	}
}
