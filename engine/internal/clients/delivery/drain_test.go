package delivery

import (
	"context"
	"fmt"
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

// slowLog delays every write.
type slowLog struct {
	stream.Transport
	delay time.Duration
}

func (l slowLog) Produce(
	ctx context.Context, p stream.Partition, acks stream.Acks, records []record.Record,
) (stream.Appended, error) {
	select {
	case <-time.After(l.delay):
		return l.Transport.Produce(ctx, p, acks, records)
	case <-ctx.Done():
		return stream.Appended{}, fmt.Errorf("%w (last attempt: refused)", ctx.Err())
	}
}

func TestDrainEndsOnlyIfTheBrokerHangs(t *testing.T) {
	const timeout, batches = 10 * time.Second, 5
	for name, c := range map[string]struct {
		interrupted bool
		delay, took time.Duration
		want        error
	}{
		"hanging":         {true, time.Hour, timeout + drainMargin, context.DeadlineExceeded},
		"slow":            {true, timeout, batches * timeout, nil},
		"not interrupted": {false, 2 * timeout, batches * 2 * timeout, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
				require.NoError(t, err)
				defer e.Close()
				_, err = e.CreateTopic(t.Context(), "t", 1, nil)
				require.NoError(t, err)

				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				log, stop := LimitDrain(ctx, slowLog{e.Transport(), c.delay}, timeout)
				defer stop()

				p, err := stream.New(log).Producer(ctx, "t", stream.ProducerOptions{BatchRecords: 1})
				require.NoError(t, err)
				for range batches {
					_, err := p.SendAsync(ctx, record.Record{})
					require.NoError(t, err)
				}
				if c.interrupted {
					interrupt()
				}

				began := time.Now()
				err = p.Close()
				assert.ErrorIs(t, err, c.want)
				assert.NotErrorIs(t, err, context.Canceled)
				assert.Equal(t, c.took, time.Since(began))
				if c.want != nil {
					assert.ErrorContains(t, err, "last attempt: refused")
				}
			})
		})
	}
}
