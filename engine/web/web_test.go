package web_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/engine/web"
)

func TestHealthOverHTTP(t *testing.T) {
	s := server.DefaultSettings()
	s.Port, s.LogFormat, s.AppName = 0, "json", "logbook-test"
	var logs bytes.Buffer
	logger := s.NewLogger(&logs)
	ctx, stop := context.WithCancel(t.Context())
	ln, err := net.Listen("tcp", s.Address())
	require.NoError(t, err)
	b, err := server.Open(server.Config{ID: 1, Data: t.TempDir()})
	require.NoError(t, err)
	defer b.Close()
	done := make(chan error, 1)
	go func() { done <- web.Serve(ctx, ln, b, s, logger) }()

	base := "http://" + ln.Addr().String()
	res, err := http.Get(base + "/api/health")
	require.NoError(t, err)
	body, err := io.ReadAll(res.Body)
	res.Body.Close()
	require.NoError(t, err)
	assert.Equal(t, http.StatusOK, res.StatusCode)
	assert.Equal(t, "application/json", res.Header.Get("Content-Type"))
	assert.JSONEq(t, `{"status":"ok","service":"logbook-test"}`, string(body))

	for path, want := range map[string]int{"/": 200, "/docs/": 200, "/openapi.json": 200, "/metrics": 200, "/nothing": 404, "/api/nothing": 404} {
		res, err := http.Get(base + path)
		require.NoError(t, err)
		res.Body.Close()
		assert.Equal(t, want, res.StatusCode, path)
	}
	res, err = http.Post(base+"/api/health", "text/plain", nil)
	require.NoError(t, err)
	res.Body.Close()
	assert.Equal(t, http.StatusMethodNotAllowed, res.StatusCode)

	stop()
	require.NoError(t, <-done)
	_, err = ln.Accept()
	require.ErrorIs(t, err, net.ErrClosed, "shutdown closes the listener")
	var line map[string]any
	require.NoError(t, json.Unmarshal(bytes.SplitN(logs.Bytes(), []byte("\n"), 2)[0], &line))
	assert.Equal(t, "logbook-test", line["service"])
	assert.Equal(t, "serving", line["msg"])
}

// The web UI and API documentation use only relative URLs, so they work offline and behind a path prefix.
func TestPagesAreSelfContained(t *testing.T) {
	b, err := server.Open(server.Config{ID: 1, Data: t.TempDir()})
	require.NoError(t, err)
	defer b.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	s := server.DefaultSettings()
	go func() { done <- web.Serve(ctx, ln, b, s, s.NewLogger(io.Discard)) }()
	base := "http://" + ln.Addr().String()
	for _, path := range []string{"/", "/docs/", "/app.js", "/dom.js"} {
		body := fetchPage(t, base+path)
		for _, marker := range []string{`src="http`, `href="http`, `src="/`, `href="/`, `"/api`, `"/openapi`, "unpkg", "cdn."} {
			assert.NotContains(t, string(body), marker, path)
		}
	}
	var document struct {
		OpenAPI string                    `json:"openapi"`
		Paths   map[string]map[string]any `json:"paths"`
	}
	require.NoError(t, json.Unmarshal(fetchPage(t, base+"/openapi.json"), &document))
	assert.True(t, strings.HasPrefix(document.OpenAPI, "3."))
	for _, path := range []string{"/api/health", "/api/v1/topics", "/api/v1/groups/{name}", "/api/v1/overview"} {
		assert.Contains(t, document.Paths, path)
	}
	assert.True(t, bytes.Contains(fetchPage(t, base+"/metrics"), []byte("logbook_connections")))
	stop()
	require.NoError(t, <-done)
}

func fetchPage(t *testing.T, url string) []byte {
	res, err := (&http.Client{Timeout: 10 * time.Second}).Get(url)
	require.NoError(t, err)
	defer res.Body.Close()
	require.Equal(t, http.StatusOK, res.StatusCode, url)
	body, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	return body
}

// The API requires the token, the health checks do not, and unknown Host headers are rejected.
func TestTokenAndHostChecks(t *testing.T) {
	s := server.DefaultSettings()
	s.Token = "sixteen characters"
	s.WebHosts = []string{"logbook.example"}
	b, err := server.Open(server.Config{ID: 1, Data: t.TempDir(), Token: s.Token})
	require.NoError(t, err)
	defer b.Close()
	h := web.Handler(b, s, slog.New(slog.DiscardHandler))
	ask := func(path, host, user, password string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodGet, "http://"+host+path, nil)
		if password != "" {
			r.SetBasicAuth(user, password)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	for _, path := range []string{"/", "/app.js", "/style.css", "/metrics", "/api/v1/topics", "/openapi.json", "/docs/"} {
		require.Equal(t, http.StatusUnauthorized, ask(path, "localhost:8000", "", "").Code, path)
		require.Equal(t, http.StatusUnauthorized, ask(path, "localhost:8000", "x", "wrong").Code, path)
		require.Equal(t, http.StatusOK, ask(path, "localhost:8000", "x", s.Token).Code, path)
	}
	for _, host := range []string{"localhost", "evil.example"} {
		refused := ask("/api/v1/topics", host, "", "")
		require.Equal(t, "application/problem+json", refused.Header().Get("Content-Type"))
		require.Contains(t, refused.Body.String(), `"detail":"`)
	}
	require.Equal(t, http.StatusOK, ask("/api/health", "127.0.0.1", "", "").Code)
	require.Equal(t, http.StatusOK, ask("/api/ready", "[::1]:80", "", "").Code)
	require.Equal(t, http.StatusMisdirectedRequest, ask("/", "evil.example", "x", s.Token).Code)
	require.Equal(t, http.StatusOK, ask("/", "logbook.example", "x", s.Token).Code)
	require.Contains(t, ask("/", "localhost", "x", s.Token).Header().Get("Content-Security-Policy"), "default-src 'self';")
}
