package web_test

import (
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

type planned struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Before    int64  `json:"before"`
	Offset    int64  `json:"offset"`
	Lag       int64  `json:"lag,omitempty"`
}

// An offset reset commits exactly the offsets shown in its preview, or changes nothing.
func TestResetWithAPreview(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 2)
	for p := range 2 {
		s.produce("flights", p, recordAt(1000, "k", "one"), recordAt(2000, "k", "two"), recordAt(3000, "k", "three"))
	}
	const name = `../<b>"late"</b>` // path and HTML characters are legal in a group name
	set := func(offset int64) {
		require.NoError(t, s.client.ResetOffsets(t.Context(), name, wire.CommitOffset{Topic: "flights", Offset: offset}))
	}
	set(2)
	plan := func(query ...string) []planned {
		return get[[]planned](s, "/api/v1/offsets", append([]string{"group", name}, query...)...)
	}
	assert.Equal(t, []planned{{"flights", 0, 2, 0, 3}, {"flights", 1, -1, 0, 3}}, plan())
	assert.Equal(t, []planned{{"flights", 0, 2, 3, 0}, {"flights", 1, -1, 3, 0}}, plan("to", "latest"))
	assert.Equal(t, []planned{{"flights", 0, 2, 1, 2}, {"flights", 1, -1, 1, 2}}, plan("to", "1970-01-01T00:00:02Z"))
	assert.Equal(t, []planned{{"flights", 0, 2, 1, 2}}, plan("shift", "-1"))
	assert.Equal(t, []planned{{"flights", 0, 2, 2, 1}}, plan("shift", "0"), "a shift of 0 keeps the offset")
	assert.Equal(t, []planned{{"flights", 0, 2, 3, 0}}, plan("shift", "9223372036854775807"), "no further than the end")
	assert.Equal(t, []planned{{"flights", 0, 2, 3, 0}, {"flights", 1, -1, 3, 0}}, plan("topic", "flights", "to", "99"))
	assert.Equal(t, []planned{{"flights", 1, -1, 0, 3}}, plan("topic", "flights", "partition", "1"))

	was := plan()
	set(3) // simulate a consumer that commits between the preview and the reset
	reset := map[string]any{"group": name, "offsets": was}
	assert.Contains(t, s.requireError(http.StatusConflict, http.MethodPost, "/api/v1/offsets", reset), "since the preview")
	reset["offsets"] = plan()
	s.requireSuccess(http.MethodPost, "/api/v1/offsets", reset)
	groups := get[summary](s, "/api/v1/summary").Groups
	require.Len(t, groups, 1)
	assert.Equal(t, name, groups[0].Name)
	assert.Equal(t, int64(6), groups[0].Lag)
	assert.Equal(t, int64(3), groups[0].Behind.Lag)

	member, err := s.client.Stream().JoinGroup(t.Context(), name, stream.MemberOptions{Topics: []string{"flights"}})
	require.NoError(t, err)
	_, err = member.Fetch(t.Context(), 1)
	require.NoError(t, err)
	reset["offsets"] = plan("to", "latest")
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodPost, "/api/v1/offsets", reset), "members")
	require.NoError(t, member.Close())

	query := "/api/v1/group?" + url.Values{"name": {name}}.Encode()
	assert.Len(t, get[wire.DescribeGroupReply](s, "/api/v1/group", "name", name).Offsets, 2)
	s.requireSuccess(http.MethodDelete, query, nil)
	assert.Contains(t, s.requireError(http.StatusNotFound, http.MethodGet, query, nil), "late")
}

// The group list shows details for every group, even if there are more groups than the lag charts can track.
func TestManyGroups(t *testing.T) {
	const n = 600
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 1)
	s.produce("flights", 0, recordAt(1000, "k", "one"))
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			assert.NoError(t, s.client.ResetOffsets(t.Context(), fmt.Sprint("group-", i), wire.CommitOffset{Topic: "flights", Offset: 0}))
		})
	}
	all.Wait()
	groups := get[summary](s, "/api/v1/summary").Groups
	require.Len(t, groups, n)
	for _, g := range groups {
		require.Equal(t, "Empty", g.State, g.Name)
		require.EqualValues(t, 1, g.Lag, g.Name)
	}
}

// If the same offset reset is submitted several times concurrently, one request succeeds and the others get HTTP 409.
func TestConcurrentResets(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 1)
	s.produce("flights", 0, recordAt(1000, "k", "1"), recordAt(1000, "k", "2"), recordAt(1000, "k", "3"), recordAt(1000, "k", "4"))
	var all sync.WaitGroup
	var done, told atomic.Int32
	for i := range 4 {
		all.Go(func() {
			status, said := s.request(http.MethodPost, "/api/v1/offsets", map[string]any{
				"group": "g", "offsets": []any{map[string]any{"topic": "flights", "partition": 0, "before": -1, "offset": i}},
			})
			switch status {
			case http.StatusOK:
				done.Add(1)
			case http.StatusConflict:
				told.Add(1)
			default:
				assert.Fail(t, said)
			}
		})
	}
	all.Wait()
	assert.Equal(t, []int32{1, 3}, []int32{done.Load(), told.Load()})
}

func TestGroupViewNamesTheOpenTransaction(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("orders", 1)
	producer := txntest.Start(t, s.client.Stream().Transport(), "billing", 15*time.Minute)
	producer.Append(stream.Partition{Topic: "orders"}, record.Record{})
	require.NoError(t, s.client.ResetOffsets(t.Context(), "ledger", wire.CommitOffset{Topic: "orders"}))
	type detail struct{ Blocked []browse.BlockedPartition }
	blocked := get[detail](s, "/api/v1/group", "name", "ledger").Blocked
	require.Len(t, blocked, 1)
	assert.Contains(t, blocked[0].Message, `transactional ID "billing", open for`)
	assert.Equal(t, []int64{0, 1}, []int64{blocked[0].LastStableOffset, blocked[0].HighWatermark})
	producer.End(false)
	assert.Empty(t, get[detail](s, "/api/v1/group", "name", "ledger").Blocked)
}
