package web_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRepeatedProduceStoresOnce(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	for _, c := range []struct{ key, value, offset string }{
		{"1", "a", "0"}, {"1", "a", "0"}, {"1", "b", "1"}, {"2", "a", "2"}, {"", "a", "3"}, {"", "a", "4"}, {"1", "a", "0"},
	} {
		s.header.Set("Idempotency-Key", c.key)
		_, reply := s.request(http.MethodPost, "/api/v1/records", map[string]any{"topic": "t", "value": map[string]any{"text": c.value}})
		assert.Contains(t, reply, `"offset":`+c.offset, c)
	}
	assert.Equal(t, []string{"a", "b", "a", "a", "a"}, s.readPages("topic", "t", "order", "oldest"))
}
