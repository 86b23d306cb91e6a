package web_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/vfs"
	"logbook/engine/web"
	"logbook/engine/wire"
)

func TestStartingBrokerShowsNoOutdatedCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		cluster, err := servertest.StartInMemory(t.TempDir(), 3, func(c *server.Config) { c.Log.FS = disk })
		require.NoError(t, err)
		defer cluster.Close()
		c, err := client.New(client.Options{Brokers: cluster.Addresses()[1:], Dial: cluster.Dial})
		require.NoError(t, err)
		defer c.Close()

		time.Sleep(5 * time.Second)
		require.NoError(t, cluster.Stop(1))
		time.Sleep(5 * time.Second)
		_, err = c.CreateTopic(t.Context(), wire.CreateTopic{Name: "missed", Partitions: 1, Replication: 2})
		require.NoError(t, err)
		cluster.Cut(1)
		require.NoError(t, cluster.Restart(1))

		handler := web.Handler(cluster.Server(1), server.DefaultSettings(), slog.New(slog.DiscardHandler))
		ask := func(path string) *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/"+path, nil))
			return w
		}
		for _, path := range []string{"topics", "summary", "groups", "overview", "brokers", "cluster", "disks", "topics/missed"} {
			w := ask("v1/" + path)
			assert.Equal(t, http.StatusServiceUnavailable, w.Code, path)
			assert.Contains(t, w.Body.String(), "broker 1 is not registered with a controller yet", path)
			assert.NotEmpty(t, w.Header().Get("Retry-After"), path)
		}
		assert.Equal(t, http.StatusOK, ask("health").Code)

		cluster.Heal()
		time.Sleep(5 * time.Second)
		assert.Contains(t, ask("v1/topics").Body.String(), `"missed"`)
	})
}
