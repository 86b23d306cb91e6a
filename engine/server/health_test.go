package server_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/service"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// A broker that cannot reach a controller reports itself as degraded and not ready.
func TestHealthWithoutAController(t *testing.T) { synctest.Test(t, testHealthWithoutAController) }

func testHealthWithoutAController(t *testing.T) {
	w := newVirtualNetwork(t, 3, nil)
	b := w.Server(1)
	well := func() bool { return len(b.Problems()) == 0 }
	w.eventually("healthy", well)
	w.stop(2)
	w.eventually("healthy with a majority of two", well)
	w.stop(3)
	w.eventually("degraded", func() bool {
		return strings.Contains(strings.Join(b.Problems(), "\n"), "cannot reach an active controller")
	})
	answer := func(h http.Handler) int {
		r := httptest.NewRecorder()
		h.ServeHTTP(r, httptest.NewRequest(http.MethodGet, "/", nil))
		assert.Contains(t, r.Body.String(), "degraded")
		return r.Code
	}
	assert.Equal(t, http.StatusOK, answer(b.Health(server.DefaultSettings())), "liveness is unaffected")
	assert.Equal(t, http.StatusServiceUnavailable, answer(b.Ready(server.DefaultSettings())))
	w.start(2)
	w.eventually("healthy again", well)
}

func readiness(b *server.Server) (status int, body string) {
	r := httptest.NewRecorder()
	b.Ready(server.DefaultSettings()).ServeHTTP(r, httptest.NewRequest(http.MethodGet, "/", nil))
	return r.Code, r.Body.String()
}

func isReady(b *server.Server) bool {
	status, _ := readiness(b)
	return status == http.StatusOK
}

func TestReadinessIgnoresACorruptSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newVirtualNetwork(t, 1, nil)
		c, p := w.client(), service.Partition{Topic: "archive"}
		_, err := c.CreateTopic(t.Context(), wire.CreateTopic{Name: p.Topic, Partitions: 1, Settings: topic.Settings{"segment.bytes": "1024"}})
		require.NoError(t, err)
		for range 3 {
			_, err = c.Produce(t.Context(), p.Topic, 0, "", value(strings.Repeat("x", 800)))
			require.NoError(t, err)
		}
		w.stop(1)
		dir := topic.PartitionDir(filepath.Join(w.Server(1).Service().Dir(), node.TopicsDir, p.Topic), 0)
		segment := filepath.Join(dir, "00000000000000000000.log")
		data, err := os.ReadFile(segment)
		require.NoError(t, err)
		data[400] ^= 1
		require.NoError(t, os.WriteFile(segment, data, 0o644))
		w.start(1)
		_, err = c.Fetch(t.Context(), p.Topic, 0, 0, 0, 0)
		require.Error(t, err)
		status, body := readiness(w.Server(1))
		assert.Equal(t, http.StatusOK, status)
		assert.Contains(t, body, "archive/0")
	})
}

func TestBrokerWithADiskErrorIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"t": 1}})
		require.True(t, isReady(c.Server(1)))
		c.FailDisk(1, syscall.EIO)
		s := c.Server(1).Service()
		batch, err := s.NewBatch([]record.Record{{Value: []byte("v")}})
		require.NoError(t, err)
		done := make(chan error, 1)
		s.Produce(service.Produce{Topic: "t", Batch: batch}, func(_ service.Produced, err error) { done <- err })
		require.Error(t, <-done)
		assert.False(t, isReady(c.Server(1)))
	})
}

// A rolling restart that waits for readiness never stops a broker while the previous one is out of an ISR.
func TestRestartedBrokerIsReadyOnceInSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newVirtualNetwork(t, 3, nil)
		c := w.client()
		allReady := func() bool { return isReady(w.Server(1)) && isReady(w.Server(2)) && isReady(w.Server(3)) }
		w.eventually("the brokers are ready", allReady)
		created := make(chan struct{})
		go func() {
			defer close(created)
			for i := range 5 {
				_, err := c.CreateTopic(t.Context(), wire.CreateTopic{Name: fmt.Sprint("t", i), Partitions: 1, Replication: 3})
				assert.NoError(t, err)
			}
		}()
		for range 500 {
			require.True(t, allReady(), "while topics are created")
			time.Sleep(time.Millisecond)
		}
		<-created
		for id := wire.BrokerID(1); id <= 3; id++ {
			w.stop(id)
			_, err := c.Produce(t.Context(), "t0", 0, "quorum", value("missed"))
			require.NoError(t, err)
			w.start(id)
			w.eventually("the restarted broker is ready", func() bool { return isReady(w.Server(id)) })
			for p, a := range w.Server(id).Service().Image().Assignments() {
				assert.Contains(t, a.ISR, service.BrokerID(id), "%v", p)
			}
		}
	})
}

func TestHealthEndpointsNameNoTopicToStrangers(t *testing.T) {
	for name, c := range map[string]struct {
		settings server.Settings
		hasACLs  bool
	}{
		"open":        {},
		"token":       {settings: server.Settings{Token: "secret"}},
		"password":    {settings: server.Settings{Authenticate: true}},
		"certificate": {settings: server.Settings{TLSClientCA: "ca.pem"}},
		"ACLs":        {hasACLs: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newNetwork(t, 1, func(cfg *server.Config) {
				if c.hasACLs {
					enforceACLs(cfg)
				}
			})
			_, err := w.client().CreateTopic(t.Context(), wire.CreateTopic{Name: "payroll", Partitions: 1})
			require.NoError(t, err)

			w.stop(1)
			require.NoError(t, os.RemoveAll(filepath.Join(w.Server(1).Service().Dir(), node.TopicsDir, "payroll")))
			w.start(1)
			b := w.Server(1)
			w.eventually("the missing replica is noticed", func() bool {
				return strings.Contains(strings.Join(b.Problems(), "\n"), "payroll")
			})

			for _, handler := range []http.Handler{b.Health(c.settings), b.Ready(c.settings)} {
				response := httptest.NewRecorder()
				handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
				body := response.Body.String()
				assert.Equal(t, name == "open", strings.Contains(body, "payroll"), body)
				assert.Equal(t, name != "open", strings.Contains(body, "failed replicas: 1"), body)
			}
		})
	}
}
