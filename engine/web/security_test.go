package web_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/engine/wire"
)

// The HTTP API enforces the same ACLs as the client protocols.
func TestAPIEnforcesACLs(t *testing.T) {
	const token = "sixteen characters"
	s := startSite(t, 1, func(c *server.Config) {
		c.Token, c.SuperUsers = token, []string{"root"}
	}, func(s *server.Settings) { s.Token, s.SuperUsers = token, []string{"root"} })
	ctx := t.Context()
	for _, name := range []string{"root", "alice"} {
		require.NoError(t, s.client.SetPassword(ctx, wire.SetPassword{Name: name, Password: name + "'s"}))
	}
	for _, name := range []string{"orders", "payroll"} {
		s.createTopic(name, 1)
		s.produce(name, 0, recordAt(1, "k", "secret"))
	}
	require.NoError(t, s.client.ResetOffsets(ctx, "shipping", wire.CommitOffset{Topic: "orders"}))
	bearer := &site{t: t, base: s.base, client: s.client, header: http.Header{"Authorization": {"bearer " + token}}} // the scheme is case-insensitive
	assert.Len(t, get[summary](bearer, "/api/v1/summary").Topics, 2)
	root, alice, holder := s.withUser("root", "root's"), s.withUser("alice", "alice's"), s.withUser("any", token)
	require.NoError(t, s.client.ChangeRules(ctx, wire.ChangeRules{Add: []wire.Rule{{User: "alice", Operation: "read", Kind: "topic", Name: "orders"}}}))

	status, _ := s.request(http.MethodGet, "/api/v1/summary", nil)
	assert.Equal(t, http.StatusUnauthorized, status)
	status, _ = alice.request(http.MethodGet, "/", nil)
	assert.Equal(t, http.StatusOK, status, "any authenticated user can load the UI")
	assert.Len(t, get[page](alice, "/api/v1/records", "topic", "orders").Records, 1)
	assert.Len(t, get[summary](alice, "/api/v1/summary").Topics, 1)
	assert.Empty(t, get[summary](alice, "/api/v1/summary").Groups)
	assert.Equal(t, map[string]bool{
		"read": true, "write": false, "alter": false, "alter_configs": false, "delete": false,
	}, get[detail](alice, "/api/v1/topics/orders/details").May)
	offset := []any{map[string]any{"topic": "orders", "partition": 0, "before": 0, "offset": 1}}
	for _, c := range []struct {
		method, path string
		body         any
	}{
		{http.MethodGet, "/api/v1/records?topic=payroll", nil}, {http.MethodGet, "/api/v1/record?topic=payroll&partition=0&offset=0", nil},
		{http.MethodGet, "/api/v1/topics/payroll/details", nil}, {http.MethodGet, "/api/v1/topics/payroll", nil},
		{http.MethodGet, "/api/v1/history?topic=payroll", nil}, {http.MethodGet, "/api/v1/download?topic=payroll", nil},
		{http.MethodGet, "/api/v1/topics/orders/preview?setting=retention.ms&value=1", nil},
		{http.MethodGet, "/api/v1/topics", nil}, {http.MethodGet, "/api/v1/groups", nil}, {http.MethodGet, "/api/v1/brokers", nil},
		{http.MethodGet, "/api/v1/cluster", nil}, {http.MethodGet, "/api/v1/problems", nil},
		{http.MethodGet, "/api/v1/overview", nil}, {http.MethodGet, "/api/v1/disks", nil}, {http.MethodGet, "/metrics", nil},
		{http.MethodGet, "/api/v1/group?name=shipping", nil}, {http.MethodGet, "/api/v1/groups/shipping", nil},
		{http.MethodGet, "/api/v1/offsets?group=shipping", nil}, {http.MethodGet, "/api/v1/history?group=shipping", nil},
		{http.MethodPost, "/api/v1/records", map[string]any{"topic": "orders", "value": map[string]any{"text": "x"}}},
		{http.MethodPost, "/api/v1/topics", map[string]any{"name": "mine", "partitions": 1}},
		{http.MethodPatch, "/api/v1/topics/orders", map[string]any{"partitions": 2}}, {
			http.MethodPatch, "/api/v1/topics/orders", map[string]any{"settings": map[string]any{"retention.ms": "1"}},
		},
		{http.MethodDelete, "/api/v1/topics/orders", nil}, {http.MethodDelete, "/api/v1/group?name=shipping", nil},
		{http.MethodPost, "/api/v1/offsets", map[string]any{"group": "shipping", "offsets": offset}},
	} {
		assert.Contains(t, alice.requireError(http.StatusForbidden, c.method, c.path, c.body), "alice may not", "%s %s", c.method, c.path)
	}
	for _, who := range []*site{root, holder} {
		assert.Len(t, get[summary](who, "/api/v1/summary").Topics, 2)
		assert.Len(t, get[page](who, "/api/v1/records", "topic", "payroll").Records, 1)
	}
	// An ACL that is limited to a host is matched against the HTTP client's IP address, not the broker's.
	require.NoError(t, s.client.ChangeRules(ctx, wire.ChangeRules{
		Add: []wire.Rule{{User: "alice", Host: "127.0.0.1", Operation: "read", Kind: "topic", Name: "orders", Deny: true}},
	}))
	alice.requireError(http.StatusForbidden, http.MethodGet, "/api/v1/records?topic=orders", nil)
}

// Cross-site requests from a browser are rejected.
func TestCrossSiteRequestsAreRejected(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 1)
	for _, c := range []struct {
		what, method, path, kind string
		header                   map[string]string
		want                     int
	}{
		{"a form", http.MethodPost, "/api/v1/records", "text/plain", map[string]string{"Origin": "https://evil.example"}, http.StatusForbidden},
		{"a cross-site script", http.MethodDelete, "/api/v1/topics/flights", "", map[string]string{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "cors"},
			http.StatusForbidden},
		{"another port of the same host", http.MethodDelete, "/api/v1/topics/flights", "", map[string]string{"Origin": "http://127.0.0.1:1"}, http.StatusForbidden},
		{"an image that triggers a scan", http.MethodGet, "/api/v1/records?topic=flights", "",
			map[string]string{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "no-cors"}, http.StatusForbidden},
		{"DNS rebinding", http.MethodDelete, "/api/v1/topics/flights", "", map[string]string{"Host": "evil.example", "Sec-Fetch-Site": "same-origin"},
			http.StatusMisdirectedRequest},
		{"a form without Origin", http.MethodPost, "/api/v1/records", "text/plain", nil, http.StatusUnsupportedMediaType},
		{"a link to the API", http.MethodGet, "/api/v1/topics", "", map[string]string{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate"}, http.StatusOK},
		{"same origin", http.MethodDelete, "/api/v1/topics/flights", "", map[string]string{"Sec-Fetch-Site": "same-origin", "Origin": s.base}, http.StatusOK},
	} {
		r, err := http.NewRequest(c.method, s.base+c.path, nil)
		require.NoError(t, err)
		if c.kind != "" {
			r, err = http.NewRequest(c.method, s.base+c.path, strings.NewReader(`{"topic":"flights","value":{"text":"x"}}`))
			require.NoError(t, err)
			r.Header.Set("Content-Type", c.kind)
		}
		for name, value := range c.header {
			r.Header.Set(name, value)
		}
		if host := c.header["Host"]; host != "" {
			r.Host = host
		}
		res, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		res.Body.Close()
		assert.Equal(t, c.want, res.StatusCode, c.what)
		policy := res.Header.Get("Content-Security-Policy")
		assert.NotContains(t, policy, "unsafe", c.what)
		assert.Contains(t, policy, "require-trusted-types-for 'script'")
	}
}

func TestReadOnlyMode(t *testing.T) {
	s := startSite(t, 1, nil, func(s *server.Settings) { s.WebReadOnly = true })
	s.createTopic("flights", 1)
	assert.Contains(t, s.requireError(http.StatusForbidden, http.MethodDelete, "/api/v1/topics/flights", nil), "LOGBOOK_WEB_READ_ONLY")
	assert.Empty(t, get[page](s, "/api/v1/records", "topic", "flights").Records)
	assert.True(t, get[struct {
		ReadOnly bool `json:"read_only"`
	}](s, "/api/v1/start").ReadOnly)
}
