package web_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/engine/wire"
)

func TestSettingPreview(t *testing.T) {
	const day = 24 * time.Hour
	s := startSite(t, 1, func(c *server.Config) { c.Retention.Age, c.MaintainEvery = 2*day, time.Hour }, nil)
	aged := func(age time.Duration) wire.Record { return recordAt(time.Now().Add(-age).UnixMilli(), "k", "v") }
	forever := map[string]string{"retention.ms": "-1"}
	for name, c := range map[string]struct {
		settings map[string]string
		records  []wire.Record
	}{
		"empty":     {forever, nil},
		"old":       {forever, []wire.Record{aged(5 * day), aged(3 * day), aged(time.Hour)}},
		"future":    {forever, []wire.Record{aged(-day)}},
		"untimed":   {forever, []wire.Record{recordAt(-1, "k", "v")}},
		"compacted": {map[string]string{"cleanup.policy": "compact"}, []wire.Record{aged(3 * day)}},
		"expiring":  {nil, []wire.Record{aged(5 * day)}},
	} {
		_, err := s.client.CreateTopic(t.Context(), wire.CreateTopic{Name: name, Partitions: 2, Settings: c.settings})
		require.NoError(t, err)
		if c.records != nil {
			s.produce(name, 1, c.records...)
		}
	}

	for _, c := range []struct{ topic, setting, typed, value, deletes string }{
		{"old", "retention.ms", "7", "7", "up to 3 of the topic's 3,"},
		{"old", "retention.ms", "0", "0", "up to 3 of"},
		{"old", "retention.ms", " 4 days", "345600000", "up to 1 of"},
		{"old", "retention.ms", "7d", "604800000", ""},
		{"old", "retention.ms", "-1", "-1", ""},
		{"old", "retention.ms", "9223372036854775807", "9223372036854775807", ""},
		{"old", "retention.ms", "default", "172800000", "up to 2 of"},
		{"old", "retention.bytes", "7", "7", "larger than 7 B"},
		{"old", "retention.bytes", "1GiB", "1073741824", ""},
		{"old", "cleanup.policy", "compact", "compact", "compaction"},
		{"old", "cleanup.policy", "", "", ""},
		{"old", "delete.retention.ms", "0", "0", ""},
		{"empty", "retention.ms", "7", "7", ""},
		{"empty", "cleanup.policy", "compact", "compact", ""},
		{"future", "retention.ms", "7", "7", "up to 1 of"},
		{"untimed", "retention.ms", "7", "7", "up to 1 of"},
		{"compacted", "retention.ms", "7", "7", ""},
		{"compacted", "cleanup.policy", "compact,delete", "compact,delete", "up to 1 of"},
		{"compacted", "cleanup.policy", "default", "delete", "up to 1 of"},
		{"compacted", "delete.retention.ms", "0", "0", "tombstones"},
		{"expiring", "retention.ms", "3d", "259200000", ""},
	} {
		query := []string{"setting", c.setting, "value", c.typed}
		if c.typed == "default" {
			query = []string{"setting", c.setting, "reset", "true"}
		}
		got := get[struct{ Value, Deletes string }](s, "/api/v1/topics/"+c.topic+"/preview", query...)
		assert.Equal(t, c.value, got.Value, c)
		assert.Equal(t, c.deletes == "", got.Deletes == "", "%v: %s", c, got.Deletes)
		assert.Contains(t, got.Deletes, c.deletes, c)
	}

	for _, query := range []string{"setting=retention.ms&value=soon", "setting=soon&reset=true"} {
		assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodGet, "/api/v1/topics/old/preview?"+query, nil), "soon")
	}
	assert.Equal(t, forever, get[detail](s, "/api/v1/topics/old/details").Settings, "a preview changes nothing")
}
