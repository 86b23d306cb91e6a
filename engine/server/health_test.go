package server_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"logbook/engine/server"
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
