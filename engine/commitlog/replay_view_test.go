package commitlog_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
)

// After a crash the journal restores damaged batches, but a running broker serves them as they are.
func TestJournalHidesNoDamageOfARunningBroker(t *testing.T) {
	for name, damage := range map[string]func(segment []byte){
		"flipped bit": func(b []byte) { b[bytes.Index(b, value(1))] ^= 1 },
		"last batch":  func(b []byte) { b[bytes.Index(b, value(2))] ^= 1 },
		"zeros":       func(b []byte) { clear(b) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openBrokerLogs(t, commitlog.Options{SegmentBytes: 2000})
				lock, err := s.disk.Lock("data/metadata/lock")
				require.NoError(t, err)
				defer lock.Close()
				for range 3 {
					require.Equal(t, make([]error, 3), s.commitRound(t))
				}

				segment := commitlog.SegmentName(0) + ".log"
				s.disk.Edit(s.names[1]+"/"+segment, func(b []byte) []byte { damage(b); return b })

				for plan, err := range commitlog.PlanRepairs(s.disk, s.names, nil) {
					require.NoError(t, err)
					found := strings.Join(plan.Found, "; ")
					require.Equal(t, plan.Dir == s.names[1], strings.Contains(found, segment), "%s: %s", plan.Dir, found)
				}
				require.NoError(t, repairProblems(t, s.disk.Kill(), s.names[1]), "after a crash")
			})
		})
	}
}

func TestDeletedJournalOfABusyBrokerIsReported(t *testing.T) {
	for n, more := 0, true; more; n++ {
		synctest.Test(t, func(t *testing.T) {
			s := openBrokerLogs(t, commitlog.Options{SegmentBytes: 2000})
			require.Equal(t, make([]error, 3), s.commitRound(t))
			require.NoError(t, s.disk.Remove("data/appends-1.journal"))

			reader, raced := raceOnce(s.disk, n, func() { s.commitRound(t) })
			_, err := commitlog.PlanRepair(reader, s.names[0], nil)
			require.ErrorContains(t, err, "appends-1.journal is missing", "a write at read %d", n)
			more = raced()
		})
	}
}
