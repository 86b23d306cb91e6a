package stream_test

import (
	"math"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// The test measures the heap in a process of its own, because the memory of earlier tests can be
// freed at any time.
func TestKeptResultsHoldLittleMemory(t *testing.T) {
	const childEnv = "STREAM_TEST_MEASURE_HEAP"
	if os.Getenv(childEnv) == "" {
		t.Parallel()
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), childEnv+"=1")

		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}

	eachTransport(t, func(t *testing.T, r *rig) {
		r.open(t, 0)
		large := record.Record{Value: make([]byte, 800<<10)}
		var kept []any

		m := r.member(t, stream.MemberOptions{})
		for i := range 12 {
			codec := []record.Compression{record.None, record.Snappy}[i%2]
			ctx := stream.WithCompression(t.Context(), codec)
			require.NoError(t, errOf(r.handle.AppendTo(ctx, 0, numberedRecord(i), large)))

			got, err := m.Fetch(ctx, 1)
			require.NoError(t, err)
			kept = append(kept, got[0])
			require.NoError(t, errOf(m.Fetch(ctx, 1)))
		}

		p := r.producer(t, stream.ProducerOptions{})
		for range 6 {
			pending, err := p.SendAsync(t.Context(), large)
			require.NoError(t, err)
			kept = append(kept, pending)
		}
		require.NoError(t, r.owner.Close())
		if r.stopBroker != nil {
			r.stopBroker()
		}
		if r.virtual {
			synctest.Wait()
		}

		before := liveHeap()
		runtime.KeepAlive(kept)
		require.Less(t, before-liveHeap(), int64(2<<20))
	})
}

// liveHeap collects garbage until the heap has not shrunk for several cycles. A sync.Pool survives
// one collection, and an object with a finalizer or cleanup survives until that has run.
func liveHeap() int64 {
	const quietCycles, noise = 4, 64 << 10

	size := int64(math.MaxInt64)
	for quiet := 0; quiet < quietCycles; quiet++ {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)

		now := int64(stats.HeapAlloc)
		if now < size-noise {
			quiet = 0
		}
		size = now
	}
	return size
}
