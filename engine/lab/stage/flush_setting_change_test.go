package stage_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/topic"
)

func TestLowerFlushIntervalAppliesToNextWrite(t *testing.T) {
	s := openFiveBrokers(t, topic.Settings{"flush.ms": "3600000"})
	produceAcksAll(t, s, "a")
	changeSetting(t, s, "flush.ms", "100")
	produceAcksAll(t, s, "b")
	s.Advance(200 * time.Millisecond)
	require.Equal(t, []string{"a", "b"}, s.Fsynced(1, flights))
}

// Records are written without fsync (flush.messages=1000), and then the topic changes to flush.messages=1. Those
// earlier records must survive when the last ISR member loses power.
func TestLastISRMemberLosesPowerAfterDeferredFsyncEnds(t *testing.T) {
	s := openFiveBrokers(t, topic.Settings{"flush.messages": "1000"})
	produceAcksAll(t, s, "a", "b")
	changeSetting(t, s, "flush.messages", "1")
	isolateFollowers(s)
	s.PowerOff(1)
	s.Start(1)
	s.Advance(3 * time.Second)
	s.Heal()
	s.Advance(5 * time.Second)
	require.Equal(t, []string{"a", "b"}, s.Read(flights))
}
