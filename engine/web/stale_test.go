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

func TestGroupListsAreCompleteOrFail(t *testing.T) {
	for controller, lost := range map[string][]wire.BrokerID{"quorum": {3, 2}, "manual": {3}} {
		t.Run(controller, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewMem()
				cluster, err := servertest.StartInMemory(t.TempDir(), 3, func(c *server.Config) {
					c.Log.FS, c.Controller = disk, controller
				})
				require.NoError(t, err)
				defer cluster.Close()
				c, err := client.New(client.Options{Brokers: cluster.Addresses()[:1], Dial: cluster.Dial})
				require.NoError(t, err)
				defer c.Close()

				time.Sleep(5 * time.Second)
				_, err = c.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1})
				require.NoError(t, err)
				for _, group := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
					require.NoError(t, c.ResetOffsets(t.Context(), group, wire.CommitOffset{Topic: "t"}))
				}

				handler := web.Handler(cluster.Server(1), server.DefaultSettings(), slog.New(slog.DiscardHandler))
				ask := func(path string) *httptest.ResponseRecorder {
					w := httptest.NewRecorder()
					handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/v1/"+path, nil))
					return w
				}
				assert.JSONEq(t, `["a","b","c","d","e","f","g","h"]`, ask("groups").Body.String())
				assert.Contains(t, ask("overview").Body.String(), `"complete":true`)

				cluster.Cut(lost...)
				// Check both before and after the loss is noticed.
				for range 2 {
					assert.Equal(t, http.StatusServiceUnavailable, ask("groups").Code)
					assert.NotContains(t, ask("overview").Body.String(), `"complete":true`)
					time.Sleep(10 * time.Second)
				}
				_, err = c.Groups(t.Context())
				assert.ErrorIs(t, err, wire.Unavailable)
			})
		})
	}
}
