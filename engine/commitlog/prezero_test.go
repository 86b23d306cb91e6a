package commitlog_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// The log writes zeros ahead of its end to allocate disk blocks. No acknowledged record is lost if a power failure
// persists those writes and the appends in any order.
func TestCrashDuringPrezeroing(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	eachFormat(t, func(t *testing.T, f record.Format) {
		opt := commitlog.Options{Format: f, SegmentBytes: 160 << 10, CheckpointBytes: 30 << 10, Now: tickingClock()}
		disk, m, ahead := vfs.NewMem(), newModel(), 0
		rng := rand.New(rand.NewPCG(3, uint64(f.Version())))
		disk.After = func(op vfs.Op) {
			if op.Kind != vfs.OpWrite && op.Kind != vfs.OpSync || t.Failed() {
				return
			}
			if op.Size > 15<<10 {
				ahead++
			}
			for c := range disk.Crashes(3, rng) {
				if err := m.check(c.FS, opt); err != nil {
					t.Errorf("violation after %s (acknowledged: %d; on disk: %s): %v", op, m.end, c.What, err)
					return
				}
			}
		}
		opt.FS = disk
		l, err := commitlog.Open("log", opt)
		require.NoError(t, err)
		r := &scriptRun{log: l, m: m, disk: disk}
		for i := range 30 {
			require.NoError(t, r.append(record.Record{Value: bytes.Repeat([]byte{byte('A' + i)}, 1000+rng.IntN(8000))}))
		}
		require.NoError(t, l.Close())
		assert.Positive(t, ahead)
	})
}

func TestPrezeroFailureDoesNotFailAppend(t *testing.T) {
	disk := vfs.NewMem()
	refused := 0
	disk.Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && op.Size > 15<<10 {
			refused++
			return errors.New("no space left")
		}
		return nil
	})
	l, err := commitlog.Open("log", commitlog.Options{FS: disk})
	require.NoError(t, err)
	for range 30 {
		_, err := l.Append(record.Record{Value: make([]byte, 5000)})
		require.NoError(t, err)
	}
	assert.Positive(t, refused)
	require.NoError(t, l.Close())
}
