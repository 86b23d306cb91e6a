package commitlog_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// clockedLog is a log in memory, with a clock that the test sets.
type clockedLog struct {
	*commitlog.Log
	t    *testing.T
	disk *vfs.Mem
	opt  commitlog.Options
	now  time.Time
}

func openClocked(t *testing.T, opt commitlog.Options) *clockedLog {
	l := &clockedLog{t: t, disk: vfs.NewMem(), opt: opt, now: baseTime}
	l.opt.FS = l.disk
	l.opt.Now = func() time.Time { return l.now }
	l.Log = open(t, "log", l.opt)
	return l
}

func (l *clockedLog) advance(d time.Duration) { l.now = l.now.Add(d) }

// reopen closes and opens the log. If killed is set, the log sees no clean shutdown.
func (l *clockedLog) reopen(killed bool) {
	if killed {
		l.disk = l.disk.Kill()
		l.opt.FS = l.disk
	}
	require.NoError(l.t, l.Close())
	l.Log = open(l.t, "log", l.opt)
}

func (l *clockedLog) appendAged(age time.Duration) {
	_, err := l.Append(record.Record{Value: []byte("v"), Timestamp: l.now.Add(-age)})
	require.NoError(l.t, err)
}

func (l *clockedLog) rollsByArrival(age, retention time.Duration) bool {
	rolled, err := l.RollByArrival(age, retention)
	require.NoError(l.t, err)
	return rolled
}

func TestTimestampsDoNotMakeASegmentOlder(t *testing.T) {
	for name, c := range map[string]struct {
		ages      []time.Duration // of the records that are appended each hour
		retention time.Duration
	}{
		"current":                 {ages: []time.Duration{0}},
		"old":                     {ages: []time.Duration{30 * day}},
		"future":                  {ages: []time.Duration{-30 * day}},
		"old and current":         {ages: []time.Duration{30 * day, 0}},
		"expired beside current":  {ages: []time.Duration{30 * day, 0}, retention: week},
		"old but within the time": {ages: []time.Duration{30 * day}, retention: 90 * day},
	} {
		t.Run(name, func(t *testing.T) {
			l := openClocked(t, commitlog.Options{})
			var rolledAt []int
			for hour := range 15 * 24 {
				for _, age := range c.ages {
					l.appendAged(age)
				}
				if l.rollsByArrival(week, c.retention) {
					rolledAt = append(rolledAt, hour)
				}
				l.advance(time.Hour)
			}
			assert.Equal(t, []int{7 * 24, 14*24 + 1}, rolledAt)
		})
	}
}

func TestQuietLogRollsDespiteDailyRestarts(t *testing.T) {
	for _, killed := range []bool{false, true} {
		l := openClocked(t, commitlog.Options{})
		l.appendAged(0)
		for days := 1; days <= 9; days++ {
			l.advance(day)
			l.reopen(killed)
			assert.Equal(t, days == 7, l.rollsByArrival(week, 0), "day %d, killed: %v", days, killed)
		}
	}
}

func TestOldTimestampsRollOnceAfterARestart(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	l.appendAged(30 * day)
	l.reopen(false)
	assert.True(t, l.rollsByArrival(week, 0))

	l.reopen(false)
	l.appendAged(30 * day)
	assert.False(t, l.rollsByArrival(week, 0), "the segment was empty at the restart")
}

func TestExpiredSegmentRollsOnlyIfItCanBeDeleted(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	l.appendAged(30 * day)
	assert.True(t, l.rollsByArrival(week, week))

	l.appendAged(6 * day)
	_, err := l.Roll(0)
	require.NoError(t, err)
	l.appendAged(30 * day)
	assert.False(t, l.rollsByArrival(week, week), "the segment before it has not expired")

	l.advance(day + time.Second)
	assert.True(t, l.rollsByArrival(week, week))
	_, err = l.Retain(commitlog.Retention{Age: week})
	require.NoError(t, err)
	assert.Zero(t, l.Bytes())
}

func TestSegmentRollsAfterTheClockIsSetBack(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	l.appendAged(0)
	l.advance(-2 * week)
	assert.True(t, l.rollsByArrival(week, 0))
}
