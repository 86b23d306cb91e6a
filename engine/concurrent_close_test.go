package engine_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

// Close makes concurrent calls fail immediately, without retries or timeouts. Acknowledged records survive reopening.
func TestCloseDuringConcurrentUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		e, err := engine.Open("data", engine.Options{FS: disk})
		require.NoError(t, err)
		ctx := t.Context()
		flights, err := e.CreateTopic(ctx, "flights", 2, nil)
		require.NoError(t, err)
		var mu sync.Mutex
		acknowledged := map[string]bool{}
		enough := make(chan struct{})
		users := []func(value string) error{
			func(value string) error {
				_, err := flights.Append(ctx, record.Record{Value: []byte(value)})
				return err
			},
			func(value string) error {
				p, err := e.TransactionalProducer(ctx, "payer", stream.TransactionOptions{})
				if err != nil {
					return err
				}
				return p.Transact(ctx, func(tx *stream.Transaction) error {
					return tx.Append(ctx, "flights", record.Record{Value: []byte(value)})
				})
			},
			func(string) error {
				m, err := e.JoinGroup(ctx, "dashboards", stream.MemberOptions{Topics: []string{"flights"}})
				if err != nil {
					return err
				}
				if _, err := m.Fetch(ctx, 10); err != nil {
					return err
				}
				if err := m.Commit(ctx); err != nil {
					return err
				}
				return m.Close()
			},
			func(string) error { _, err := e.Groups(ctx); return err },
		}
		var working sync.WaitGroup
		for u, use := range users {
			working.Go(func() {
				for i := 0; ; i++ {
					value := fmt.Sprint(u, "-", i)
					if err := use(value); err != nil {
						assert.ErrorIs(t, err, engine.ErrClosed)
						return
					}
					mu.Lock()
					acknowledged[value] = u < 2
					if len(acknowledged) == 1000 {
						close(enough)
					}
					mu.Unlock()
				}
			})
		}
		<-enough
		began := time.Now()
		require.NoError(t, e.Close())
		working.Wait()
		assert.Less(t, time.Since(began), 10*time.Millisecond)

		e, err = engine.Open("data", engine.Options{FS: disk})
		require.NoError(t, err)
		defer e.Close()
		flights, err = e.Topic(ctx, "flights")
		require.NoError(t, err)
		for p := range 2 {
			for r, err := range flights.Records(ctx, p, 0) {
				require.NoError(t, err)
				delete(acknowledged, string(r.Value))
			}
		}
		for value, written := range acknowledged {
			assert.False(t, written, "acknowledged record %s is lost", value)
		}
	})
}
