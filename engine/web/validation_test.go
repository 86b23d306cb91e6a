package web_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A request body is stored exactly as sent, or rejected with the reason.
func TestBodyValidation(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	const plain = "application/json"
	record := func(text string) string { return `{"topic":"t","value":{"text":"` + text + `"}}` }
	for _, c := range []struct{ kind, coding, body, stored, refused string }{
		{plain, "", record("é😀"), "é😀", ""},
		{plain, "", record(`\ud83d\ude00 \\ud800`), `😀 \ud800`, ""},
		{plain, "identity", record("a"), "a", ""},
		{"Application/JSON; charset=UTF-8", "", record("b"), "b", ""},
		{plain, "", record("c") + "\r\n", "c", ""},
		{plain, "", "\ufeff" + record("c"), "", "without a byte-order mark"},
		{plain, "", "“a”", "", "invalid character '“'"},
		{plain, "", " ", "", "unexpected end of JSON input"},
		{plain, "", record("\xe9"), "", "byte 31 of the body, 0xe9, is not UTF-8"},
		{plain, "", record("\ufffd\xe9"), "", "byte 34 of the body"},
		{plain, "", record(`a\ud83d`), "", `\ud83d in the body is an unpaired surrogate`},
		{plain, "", record(`\ude00\ud83d`), "", `\ude00 in the body`},
		{"application/json; charset=iso-8859-1", "", record("\xe9"), "", `charset is "iso-8859-1"`},
		{plain, "gzip", "\x1f\x8b", "", `Content-Encoding "gzip"`},
		{plain, "", `{"topic":"t","partition":0.0,"value":{"text":"x"}}`, "", "partition is 0.0; it must be an integer"},
		{plain, "", record(strings.Repeat("x", 5<<20)), "", "too large"},
		{plain, "", record(`\\ud83d\udc00`), "", `\udc00 in the body is an unpaired surrogate`},
		{plain, "", record(`\ud83d\ud83d\ude00`), "", `\ud83d in the body is an unpaired surrogate`},
		{plain, "", `{"value":{"text":"x"},"headers":[],"v\u0061lue":{}}`, "", `duplicate key "value"`},
		{plain, "", `{"topic":"u","topic":"t","value":{"text":"x"}}`, "", `duplicate key "topic"`},
		{plain, "", `{"topic":"t","headers":[{"name":"a"},{"name":"a"}],"value":{"text":"x","Text":"y"}}`, "", `duplicate key "Text"`},
		{plain, "", `{"topic":"t","headers":[{"name":"a"},{"name":"a"}],"value":{"text":"d"}}`, "d", ""},
		{plain, "", `{"topic":"t","partition":"0","valeu":{}}`, "", `"detail":"partition: expected integer; valeu: unexpected property"`},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.base+"/api/v1/records", strings.NewReader(c.body))
		require.NoError(t, err)
		r.Header.Set("Content-Type", c.kind)
		r.Header.Set("Content-Encoding", c.coding)
		res, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		said, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		require.NoError(t, res.Body.Close())
		if c.refused != "" {
			assert.GreaterOrEqual(t, res.StatusCode, 400)
			assert.Contains(t, strings.ReplaceAll(strings.ReplaceAll(string(said), `\\`, `\`), `\"`, `"`), c.refused)
			continue
		}
		require.Equal(t, http.StatusOK, res.StatusCode, "%s: %s", c.body, said)
		assert.Equal(t, c.stored, *get[page](s, "/api/v1/records", "topic", "t", "limit", "1").Records[0].Value.Text)
	}
}

// No query parameter is silently ignored.
func TestQueryValidation(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	for query, want := range map[string]string{
		"records?topic=t&limt=1": `unknown parameter "limt"; valid parameters are topic, partition`, "records?topic=t&limit=1&limit=2": "limit is given 2 times",
		"records?topic=t;limit=1": "malformed query", "records?topic=t&text=%zz": "malformed query", "history?topc=t": "are topic, group, of",
	} {
		assert.Contains(t, s.requireError(http.StatusUnprocessableEntity, http.MethodGet, "/api/v1/"+query, nil), want, query)
	}
	for _, c := range []struct {
		status             int
		method, path, want string
		body               any
	}{
		{http.StatusBadRequest, http.MethodGet, "offsets?group=g&shift=1&to=latest", "give one of them", nil},
		{http.StatusBadRequest, http.MethodGet, "offsets?group=g&shift=", "shift is empty", nil},
		{http.StatusBadRequest, http.MethodGet, "offsets?group=g&partition=0", "requires topic", nil},
		{http.StatusBadRequest, http.MethodGet, "history?topic=t&group=g", "give one of them", nil},
		{http.StatusBadRequest, http.MethodGet, "records?topic=t&from=2001-01-31", "write 2001-01-31T00:00Z", nil},
		{http.StatusBadRequest, http.MethodGet, "records?topic=t&from=s@1700000000", "write s@1700000000000", nil},
		{http.StatusNotFound, http.MethodGet, "topic/t", "unknown route GET /api/v1/topic/t; see /docs/", nil},
		{http.StatusMethodNotAllowed, http.MethodPut, "records", "unknown route PUT", map[string]any{}},
		{http.StatusMethodNotAllowed, http.MethodDelete, "topics/", "unknown route DELETE /api/v1/topics;", nil},
		{http.StatusBadRequest, http.MethodPatch, "topics/t", "nothing to change", map[string]any{}},
		{http.StatusNotFound, http.MethodDelete, "group?name=none", "does not exist", nil},
		{http.StatusNotFound, http.MethodDelete, "topics/t%2F", `topic "t/" does not exist`, nil},
		{http.StatusBadRequest, http.MethodGet, "records?topic=t&at=0:1,0:2", "invalid cursor", nil},
		{http.StatusBadRequest, http.MethodPost, "offsets", "t/0 is listed twice", map[string]any{
			"group": "g", "offsets": []any{
				map[string]any{"topic": "t", "partition": 0, "before": -1, "offset": 0}, map[string]any{"topic": "t", "partition": 0, "before": -1, "offset": 0},
			},
		}},
	} {
		assert.Contains(t, s.requireError(c.status, c.method, "/api/v1/"+c.path, c.body), c.want, c.path)
	}
	for _, query := range []string{
		"offsets?group=g&topic=t", "records?topic=t&limit=1", "topics?_=1700000000", "summary?", "topics/", "topics/t/",
		"records?topic=t&from=2001-01-31T12:00:00+01:00",
	} {
		s.requireSuccess(http.MethodGet, "/api/v1/"+query, nil)
	}
}
