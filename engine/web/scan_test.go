package web

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/query"
)

// A scan over the concurrency limit waits for a slot, and fails if none becomes free.
func TestScanConcurrencyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &api{scans: make(chan struct{}, maxScans)}
		for range maxScans {
			a.scans <- struct{}{}
		}
		_, err := a.runScan(t.Context(), &query.Scan{}, false)
		assert.ErrorContains(t, err, "8 concurrent searches")
		time.AfterFunc(time.Second, func() { <-a.scans })
		_, err = a.runScan(t.Context(), &query.Scan{}, false)
		assert.NoError(t, err)
		assert.Len(t, a.scans, maxScans-1, "the slot is released")
		a.scans <- struct{}{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = a.runScan(ctx, &query.Scan{}, false)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
	})
}
