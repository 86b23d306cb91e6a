package web

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/query"
)

// A scan over the concurrency limit waits for a slot, and fails if none becomes free.
func TestScanConcurrencyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &api{scans: newLimiter(maxScans, "searches")}
		search := func(ctx context.Context) error {
			s := &scan{Matcher: query.NewMatcher(query.Query{})}
			_, err := a.fillPage(ctx, s, 1, false)
			return err
		}
		for range maxScans {
			require.NoError(t, a.scans.acquire(t.Context()))
		}
		assert.ErrorContains(t, search(t.Context()), "8 concurrent searches")

		time.AfterFunc(time.Second, a.scans.release)
		assert.NoError(t, search(t.Context()))
		require.NoError(t, a.scans.acquire(t.Context()), "the search has released its slot")

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.ErrorIs(t, search(ctx), context.DeadlineExceeded)
	})
}
