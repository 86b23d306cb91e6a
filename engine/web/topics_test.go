package web_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/engine/vfs"
	"logbook/engine/wire"
)

type detail struct {
	Name, ID   string
	Settings   map[string]string
	Partitions []struct {
		Leader        int
		LogStart      int64 `json:"log_start"`
		HighWatermark int64 `json:"high_watermark"`
		Bytes         int64
	}
	May map[string]bool
}

type summary struct {
	Topics []struct {
		Name                       string
		Partitions, Records, Bytes int64
	}
	Groups []struct {
		Name, State string
		Lag         int64
		Behind      *wire.GroupOffset
	}
}

func TestATopicOverHTTP(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.requireSuccess(http.MethodPost, "/api/v1/topics", map[string]any{
		"name": "a.b_c--D", "partitions": 2, "settings": map[string]any{"retention.ms": "1 minute"},
	})
	assert.Contains(t, s.requireError(http.StatusConflict, http.MethodPost, "/api/v1/topics", map[string]any{"name": "a.b_c--D", "partitions": 2}), "a.b_c--D")
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodPost, "/api/v1/topics", map[string]any{"name": "a b", "partitions": 2}), "a b")
	s.produce("a.b_c--D", 1, recordAt(1, "k", "one"), recordAt(2, "k", "two"))

	path := "/api/v1/topics/a.b_c--D"
	s.requireSuccess(http.MethodPatch, path, map[string]any{"partitions": 3, "settings": map[string]any{"retention.ms": nil, "cleanup.policy": "compact"}})
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodPatch, path, map[string]any{"settings": map[string]any{"cleanup.policy": "burn"}}), "burn")
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodPatch, path, map[string]any{"partitions": 1}), "3")
	d := get[detail](s, path+"/details")
	assert.Equal(t, map[string]string{"cleanup.policy": "compact"}, d.Settings)
	require.Len(t, d.Partitions, 3)
	assert.Equal(t, int64(2), d.Partitions[1].HighWatermark)
	assert.Positive(t, d.Partitions[1].Bytes)
	assert.True(t, d.May["delete"])

	topics := get[summary](s, "/api/v1/summary").Topics
	require.Len(t, topics, 1)
	assert.Equal(t, int64(2), topics[0].Records)
	s.requireSuccess(http.MethodDelete, path, nil)
	assert.Empty(t, get[summary](s, "/api/v1/summary").Topics)
	s.requireError(http.StatusNotFound, http.MethodDelete, path, nil)
	s.requireError(http.StatusBadRequest, http.MethodDelete, "/api/v1/topics/__groups", nil)
}

// startSteadySite starts three brokers whose leaders do not change on a slow machine.
func startSteadySite(t *testing.T) *site {
	return startSite(t, 3, func(c *server.Config) {
		c.Log.FS, c.FailAfter, c.LagTimeout = vfs.NewMem(), 600, 30*time.Second
	}, nil)
}

// remotePartition returns a partition that broker 1 does not lead.
func (s *site) remotePartition(name string) int {
	m, err := s.client.Metadata(s.t.Context(), name)
	require.NoError(s.t, err)
	return slices.IndexFunc(m.Topics[0].Partitions, func(p wire.Partition) bool { return p.Leader != 1 })
}

// checkCounts checks that every count is current, wherever the partition's leader is.
func checkCounts(t *testing.T, s *site) {
	s.createTopic("counted", 3)
	for n := range 6 {
		s.fill("counted", n%3, "value", 1)

		var sum int64
		for _, p := range get[detail](s, "/api/v1/topics/counted/details").Partitions {
			sum += p.HighWatermark - p.LogStart
		}
		assert.EqualValues(t, n+1, sum)
		assert.EqualValues(t, n+1, get[summary](s, "/api/v1/summary").Topics[0].Records)
	}
}

func TestRequestsForAReplacedTopicFail(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	old := get[detail](s, "/api/v1/topics/t/details").ID
	s.recreateTopic("t", 1)
	s.fill("t", 0, "new", 1)
	current := get[detail](s, "/api/v1/topics/t/details").ID

	for _, c := range []struct {
		method, path string
		body         any
	}{
		{http.MethodGet, "record?topic=t&partition=0&offset=0&", nil},
		{http.MethodGet, "download?topic=t&", nil},
		{http.MethodPatch, "topics/t?", map[string]int{"partitions": 2}},
		{http.MethodDelete, "topics/t?", nil},
	} {
		path := "/api/v1/" + c.path + "topic_id="
		assert.Contains(t, s.requireError(http.StatusConflict, c.method, path+old, c.body), "recreated")
		s.requireSuccess(c.method, path+current, c.body)
	}
}

// A broker can describe, read and write partitions that it has no replica of.
func TestRemotePartitions(t *testing.T) {
	s := startSteadySite(t)
	checkCounts(t, s)

	_, err := s.client.CreateTopic(t.Context(), wire.CreateTopic{Name: "spread", Partitions: 3, Replication: 1})
	require.NoError(t, err)
	for p := range 3 {
		s.requireSuccess(http.MethodPost, "/api/v1/records", map[string]any{"topic": "spread", "partition": p, "value": map[string]any{"text": "x"}})
	}
	assert.Len(t, get[page](s, "/api/v1/records", "topic", "spread").Records, 3)
	for _, p := range get[detail](s, "/api/v1/topics/spread/details").Partitions {
		assert.Equal(t, int64(1), p.HighWatermark)
	}
	disks := get[[]struct {
		Broker    int
		DiskBytes int64 `json:"disk_bytes"`
		LogBytes  int64 `json:"log_bytes"`
	}](s, "/api/v1/disks")
	require.Len(t, disks, 3)
	for _, d := range disks {
		assert.Positive(t, d.LogBytes, d.Broker)
	}
}
