package web_test

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/server"
	"logbook/engine/web"
	"logbook/internal/testcache"
)

// The alert rules and the dashboard use only metrics that exist.
func TestAlertsAndDashboardUseExistingMetrics(t *testing.T) {
	known := map[string]bool{}
	for _, d := range web.Metrics() {
		known[regexp.MustCompile(`fqName: "(.*?)"`).FindStringSubmatch(d.String())[1]] = true
	}
	for _, file := range []string{"../deploy/alarms.yaml", "../deploy/grafana.json"} {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		names := regexp.MustCompile(`\blogbook_[a-z_]+`).FindAllString(string(data), -1)
		assert.Greater(t, len(names), 6, file)
		for _, name := range names {
			assert.True(t, known[regexp.MustCompile(`_bucket$`).ReplaceAllString(name, "")], "%s uses the unknown metric %s", file, name)
		}
	}
	data, err := os.ReadFile("../deploy/grafana.json")
	require.NoError(t, err)
	assert.True(t, json.Valid(data))
}

// A broker that waits in vain for the active controller must not report that no partition is unhealthy.
func TestClusterMetricsWithoutAResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Configure: func(_ int, c *server.Config) { c.HealthEvery = 2 * time.Second }})
		follower := int(cluster.Server(1).Service().ControllerID())%3 + 1
		handler := web.Handler(cluster.Server(follower), server.DefaultSettings(), slog.New(slog.DiscardHandler))
		scrape := func() string {
			response := httptest.NewRecorder()
			handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://127.0.0.1/metrics", nil))
			require.Equal(t, http.StatusOK, response.Code)
			return response.Body.String()
		}
		counts := []string{"offline_partitions", "under_replicated_partitions", "under_min_isr_partitions", "fenced_brokers"}
		for _, name := range counts {
			assert.Contains(t, scrape(), "\nlogbook_"+name+" 0\n")
		}
		cluster.Slow(2 * time.Second)
		metrics := scrape()
		cluster.Heal()
		for _, name := range counts {
			assert.NotContains(t, metrics, "logbook_"+name)
		}
		assert.Contains(t, metrics, "\nlogbook_active_controller 0\n")
		assert.Contains(t, metrics, "\nlogbook_connections ")
	})
}

// An offline broker is still scraped, but its stale view of the cluster must not raise alerts.
func TestMetricsOfAnOfflineBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kafkatest.Start(t, kafkatest.Options{
			Brokers: 3, InMemory: true, Topics: map[string]int{"t": 1},
		})
		sick := cluster.Leader("t", 0)
		logger := slog.New(slog.DiscardHandler)
		handler := web.Handler(cluster.Server(sick), server.DefaultSettings(), logger)
		scrape := func() string {
			response := httptest.NewRecorder()
			request := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/metrics", nil)
			handler.ServeHTTP(response, request)
			require.Equal(t, http.StatusOK, response.Code)
			return response.Body.String()
		}
		assert.Contains(t, scrape(), "\nlogbook_broker_offline 0\n")

		cluster.FailDisk(sick, syscall.EIO)
		time.Sleep(10 * time.Second)

		metrics := scrape()
		assert.Contains(t, metrics, "\nlogbook_broker_offline 1\n")
		assert.Contains(t, metrics, "\nlogbook_active_controller 0\n")
		assert.Contains(t, metrics, "\nlogbook_connections ")
		assert.Contains(t, metrics, `logbook_replica_usable{partition="0",topic="t"} 0`)
		assert.NotContains(t, metrics, "logbook_leader")
		assert.NotContains(t, metrics, "logbook_under_min_isr_partitions")

		response := httptest.NewRecorder()
		request := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/api/v1/topics", nil)
		handler.ServeHTTP(response, request)
		assert.Equal(t, http.StatusServiceUnavailable, response.Code)
		assert.Contains(t, response.Body.String(), "input/output error")

		cluster.FailDisk(sick, nil)
		time.Sleep(10 * time.Second)
		assert.Contains(t, scrape(), "\nlogbook_broker_offline 0\n")
	})
}

func TestAlertRules(t *testing.T) {
	testcache.DependOn("engine/web/testdata", "engine/deploy")
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("promtool is not installed (Debian package: prometheus)")
	}
	out, err := exec.Command(promtool, "test", "rules", "testdata/alarms_test.yaml").CombinedOutput()
	require.NoError(t, err, string(out))
}
