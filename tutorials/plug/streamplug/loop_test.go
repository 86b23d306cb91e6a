package streamplug

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/tutorials/grade"
)

func TestConsumerLoop(t *testing.T) {
	loop := func(commit string) Loop {
		return func(c *stream.Consumer, handle func(record.Record)) {
			if commit == "deferred" {
				defer func() { lab.Check(c.Commit(t.Context())) }()
			}
			for lab.Must(c.Lag(t.Context())) > 0 {
				records := lab.Must(c.Fetch(t.Context(), 50))
				if commit == "before" {
					lab.Check(c.Commit(t.Context()))
				}
				for _, r := range records {
					handle(r)
				}
				if commit == "after" {
					lab.Check(c.Commit(t.Context()))
				}
			}
		}
	}
	for commit, want := range map[string]string{
		"after":    "OK: every flight is billed, 20 of them more than once",
		"before":   "DAMAGE: 30 of 1000 flights are never billed",
		"deferred": "REJECTED: this run did no damage", // a kill runs no deferred calls, or flights would be missed
		"never":    "DAMAGE: every restart after the last run bills 1000 flights again",
	} {
		assert.Contains(t, ConsumerLoop(loop(commit), 70), want, commit)
	}
}

func TestLoopsWithGoroutines(t *testing.T) {
	type handler = func(record.Record)
	// Each function starts handling the records, and returns a function that waits for that.
	for name, start := range map[string]func([]record.Record, handler) func(){
		"a goroutine for each record": func(records []record.Record, handle handler) func() {
			var wg sync.WaitGroup
			for _, r := range records {
				wg.Go(func() { handle(r) })
			}
			return wg.Wait
		},
		"a worker that defers nothing": func(records []record.Record, handle handler) func() {
			done := make(chan struct{})
			go func() {
				for _, r := range records {
					handle(r)
				}
				close(done)
			}()
			return func() { <-done }
		},
	} {
		loop := func(waitFirst bool) Loop {
			return func(c *stream.Consumer, handle handler) {
				for lab.Must(c.Lag(t.Context())) > 0 {
					wait := start(lab.Must(c.Fetch(t.Context(), 50)), handle)
					if waitFirst {
						wait()
					}
					lab.Check(c.Commit(t.Context()))
					wait()
				}
			}
		}
		assert.Contains(t, ConsumerLoop(loop(true), 70), "OK: ", name)
		assert.Error(t, grade.ConsumerLoop(loop(false)), name)
	}
}
