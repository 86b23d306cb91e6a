package judge

import (
	"testing"

	"logbook/engine/consumer"
	"logbook/engine/consumer/offsettest"
	"logbook/engine/vfs"
)

// Offsets grades lesson 06: a store of committed offsets.
func Offsets(t *testing.T, open offsettest.Opener) {
	titles := map[string]string{
		"unset differs from 0": "no committed offset is distinct from offset 0",
		"independence":         "each consumer, topic and partition has its own offset",
		"regression":           "a committed offset never decreases",
		"misuse":               "invalid names and negative numbers are rejected",
		"restart":              "commits survive a restart",
		"concurrent commits":   "concurrent commits are safe",
		"every crash":          "the store recovers from a crash at any point",
		"failing disk":         "an offset that was reported as committed survives a disk error",
	}
	for _, c := range offsettest.Checks {
		check(t, titles[c.Name], func() error {
			s, err := open(vfs.NewMem(), "offsets")
			if err == nil { // call the methods directly first, so that a YourTurn panic skips the check
				_, _, err = s.Committed(consumer.OffsetKey{Consumer: "c", Topic: "t"})
			}
			if err != nil {
				return err
			}
			_ = s.Commit(consumer.OffsetKey{Consumer: "c", Topic: "t"}, 1)
			return c.Run(open)
		})
	}
}
