package web

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/internal/schedule"
	"logbook/engine/internal/stall"
)

// startupWait is how long a starting broker holds a request, in the hope that it can answer soon.
const startupWait = 2 * time.Second

// refuseIfStale answers with status 503 and the reason while the broker's view of the cluster is
// empty or outdated, because it has just started or is offline. Retry-After tells the client that
// the request had no effect.
func (a *api) refuseIfStale(h huma.API) func(huma.Context, func(huma.Context)) {
	return func(ctx huma.Context, next func(huma.Context)) {
		var reason string
		if cause := a.b.Service().Offline(); cause != nil {
			reason = cause.Error() + "; use another broker"
		} else if !a.awaitMetadata(ctx.Context()) {
			reason = "cannot describe the cluster: " + a.b.Service().ControllerProblem()
		} else {
			next(ctx)
			return
		}

		ctx.SetHeader("Retry-After", "3")
		_ = huma.WriteErr(h, ctx, http.StatusServiceUnavailable, reason)
	}
}

// awaitMetadata reports whether the broker catches up with the cluster metadata within startupWait.
func (a *api) awaitMetadata(ctx context.Context) bool {
	if a.b.Service().CaughtUp() {
		return true
	}

	ctx, cancel := stall.WithTimeout(ctx, startupWait)
	defer cancel()
	for !a.b.Service().CaughtUp() {
		if schedule.Sleep(ctx, 10*time.Millisecond) != nil {
			return false
		}
	}
	return true
}
