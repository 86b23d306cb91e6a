package fetcher

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// fakeLog is a partition whose fetches cover three offsets.
type fakeLog struct {
	start, end int64
	gapFrom    int64     // if not zero, the offsets from here on hold no record
	emptyUntil time.Time // fetches are empty until then
	emptyReply Response  // the offsets in an empty response
	epoch      int32
	id         topic.ID
	fetches    int
}

func (l *fakeLog) fetch(_ context.Context, q Request) (Response, error) {
	l.fetches++
	if q.Offset < l.start || q.Offset > l.end {
		return Response{}, &failure.Error{Code: failure.OutOfRange, LogStartOffset: l.start, LogEndOffset: l.end}
	}
	if time.Now().Before(l.emptyUntil) {
		f := l.emptyReply
		f.NextOffset = q.Offset
		return f, nil
	}
	f := Response{NextOffset: min(q.Offset+3, l.end), HighWatermark: l.end, LeaderEpoch: l.epoch, TopicEpoch: l.epoch, TopicID: l.id}
	for offset := q.Offset; offset < f.NextOffset && (l.gapFrom == 0 || offset < l.gapFrom); offset++ {
		f.Records = append(f.Records, record.Record{Offset: offset})
	}
	return f, nil
}

func holdBack(d time.Duration, highWatermark int64) func(*fakeLog) {
	return func(l *fakeLog) { l.emptyUntil, l.emptyReply.HighWatermark = time.Now().Add(d), highWatermark }
}

// Each case changes the log after the first response, which has offsets 0 to 2.
func TestRangeReachesItsEndOrFails(t *testing.T) {
	all, first := []int64{0, 1, 2, 3, 4, 5, 6, 7}, []int64{0, 1, 2}
	for name, c := range map[string]struct {
		change func(*fakeLog)
		skip   bool
		want   []int64
		code   failure.Code
		err    error
	}{
		"no change":                {change: func(*fakeLog) {}, want: all},
		"quota":                    {change: holdBack(25*time.Second, 0), want: all},
		"slow tiered storage":      {change: holdBack(25*time.Second, 10), want: all},
		"new leader catches up":    {change: holdBack(time.Second, 2), want: all},
		"lasting quota":            {change: holdBack(time.Hour, 0), want: first, code: failure.Unavailable},
		"tiered storage is down":   {change: holdBack(time.Hour, 10), want: first, code: failure.Unavailable},
		"trailing gap":             {change: func(l *fakeLog) { l.gapFrom = 4 }, want: all[:4]},
		"truncated to the offset":  {change: func(l *fakeLog) { l.end = 3 }, want: first, code: failure.Unavailable},
		"truncated below it":       {change: func(l *fakeLog) { l.end = 1 }, skip: true, want: first, code: failure.OutOfRange},
		"retention":                {change: func(l *fakeLog) { l.start = 6 }, want: first, code: failure.OutOfRange},
		"retention, skipped":       {change: func(l *fakeLog) { l.start = 6 }, skip: true, want: []int64{0, 1, 2, 6, 7}},
		"retention beyond the end": {change: func(l *fakeLog) { l.start = 10 }, skip: true, want: first},
		"recreated":                {change: func(l *fakeLog) { l.epoch++ }, want: first, err: ErrTopicRecreated},
		"recreated and shorter":    {change: func(l *fakeLog) { l.id[0], l.end = 2, 1 }, want: first, err: ErrTopicRecreated},
		"recreated and trimmed":    {change: func(l *fakeLog) { l.id[0], l.start = 2, 6 }, skip: true, want: first, err: ErrTopicRecreated},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &fakeLog{end: 10, id: topic.ID{1}}
				r := Reader{Fetch: log.fetch, SkipDeleted: func(_, _ int64) bool { return c.skip }}
				var got []int64
				var last Response
				var err error
				for last, err = range r.Range(t.Context(), 0, 8) {
					for _, rec := range last.Records {
						got = append(got, rec.Offset)
					}
					if log.fetches == 1 {
						c.change(log)
					}
				}
				assert.Equal(t, c.want, got)
				assert.Less(t, log.fetches, 50, "retries back off")
				switch {
				case c.err != nil:
					assert.ErrorIs(t, err, c.err)
				case c.code != "":
					var e *failure.Error
					require.ErrorAs(t, err, &e)
					assert.Equal(t, c.code, e.Code)
				default:
					require.NoError(t, err)
					assert.EqualValues(t, 8, last.NextOffset)
				}
			})
		})
	}
}

func TestReadStopsWaitingWhenCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &fakeLog{end: 10, emptyUntil: time.Now().Add(time.Hour)}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		began := time.Now()
		_, err := (&Reader{Fetch: log.fetch}).Read(ctx, 0, 10)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.Equal(t, 5*time.Second, time.Since(began))
	})
}
