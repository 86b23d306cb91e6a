package streamtest_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/streamtest"
	"logbook/engine/vfs"
)

func TestLoopDetectsSkippedRecords(t *testing.T) {
	open := func() (*stream.Client, error) {
		e, err := engine.Open("data", engine.Options{FS: vfs.NewMem(), Log: commitlog.Options{SegmentBytes: 4096}})
		if err != nil {
			return nil, err
		}
		t.Cleanup(func() { e.Close() })
		return e.Client, nil
	}
	loop := func(commitFirst bool) func(*stream.Consumer, func(record.Record)) {
		return func(c *stream.Consumer, handle func(record.Record)) {
			for {
				records, err := c.Fetch(context.Background(), 3)
				if len(records) == 0 || err != nil {
					return
				}
				if commitFirst {
					assert.NoError(t, c.Commit(context.Background()))
				}
				for _, r := range records {
					handle(r)
				}
				if !commitFirst {
					assert.NoError(t, c.Commit(context.Background()))
				}
			}
		}
	}
	assert.NoError(t, streamtest.TestLoop(open, loop(false)))
	assert.ErrorContains(t, streamtest.TestLoop(open, loop(true)), "crashed at record 0 and restarted: record 0 was never handled")
	assert.PanicsWithValue(t, "bug in the loop", func() {
		_ = streamtest.TestLoop(open, func(*stream.Consumer, func(record.Record)) { panic("bug in the loop") })
	})
}
