package record_test

import (
	"testing"
	"time"

	"logbook/engine/record"
)

func TestHasTimestamp(t *testing.T) {
	for at, want := range map[time.Time]bool{
		{}:                       false,
		time.UnixMilli(-1):       false,
		time.UnixMilli(-1).UTC(): false,
		time.UnixMilli(-2):       true,
		time.UnixMilli(0):        true,
		time.Unix(0, -1):         true,
	} {
		if got := (record.Record{Timestamp: at}).HasTimestamp(); got != want {
			t.Errorf("HasTimestamp() with %v = %t, want %t", at, got, want)
		}
	}
}
