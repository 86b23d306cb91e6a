package web_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDownloadHasEveryMatch(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 2)
	s.fill("t", 0, "=match", 1500)
	s.fill("t", 1, "other", 100)
	s.fill("t", 1, "=match", 1500)

	for _, order := range []string{"newest", "oldest"} {
		status, text := s.request(http.MethodGet, "/api/v1/download?topic=t&text=match&format=csv&order="+order, nil)
		require.Equal(t, http.StatusOK, status, text)
		assert.True(t, strings.HasPrefix(text, "partition,offset,timestamp,key,value,headers,decode_error\n"))
		assert.Equal(t, 3001, strings.Count(text, "\n"))
		assert.Equal(t, 3000, strings.Count(text, ",'=match "), "a spreadsheet must not evaluate a value")
	}

	_, text := s.request(http.MethodGet, "/api/v1/download?topic=t&field=a%3D1&summary=true", nil)
	assert.JSONEq(t, `{"complete":true,"records":0,"notes":["no record that was checked has \"a\""]}`, text)

	assert.Contains(t, s.requireError(http.StatusNotFound, http.MethodGet, "/api/v1/download?topic=none", nil), "none")
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodGet, "/api/v1/download?topic=t&from=x", nil), `"x"`)
}

func TestFailedDownloadDoesNotLookComplete(t *testing.T) {
	s, registry := startAvroSite(t)
	registry.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusBadGateway)
		return true
	})
	s.fill("t", 0, "needs no registry", 2000)

	res, err := http.Get(s.base + "/api/v1/download?topic=t")
	require.NoError(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
	assert.True(t, strings.HasSuffix(string(body), "}\nERROR: this download is incomplete\n"))

	_, text := s.request(http.MethodGet, "/api/v1/download?topic=t&summary=true", nil)
	lines := strings.Split(strings.TrimSpace(text), "\n")
	var last map[string]any
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &last))
	assert.Equal(t, false, last["complete"])
	assert.Contains(t, last["error"], "answered 502")
}

func TestDownloadWaitsForAnOpenTransaction(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	c := s.client.Stream()
	defer c.Close()
	open := txntest.Start(t, c.Transport(), "refunds", 10*time.Minute)
	open.Append(stream.Partition{Topic: "t"}, record.Record{Value: []byte("aborted")})
	s.fill("t", 0, "behind", 990)

	res, err := http.Get(s.base + "/api/v1/download?topic=t&format=csv") // returns after the header
	require.NoError(t, err)
	defer res.Body.Close()
	open.End(false)

	text, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	assert.Equal(t, 990, strings.Count(string(text), "behind"))
	assert.NotContains(t, string(text), "aborted")
}
