package streamplug

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/stream"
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
