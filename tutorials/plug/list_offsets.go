package plug

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/tutorials/rawkafka"
)

// ListOffsets stores 300 flights in a new topic of the lone broker at address, and uses lesson 15's ListOffsets client to
// decide where consumers start.
func ListOffsets(offsetAt func(leader, topic string, timestamp int64) int64, address string) Verdict {
	return Judge(offsetAt, func(name string) Verdict {
		topic, flights := "offsets-"+name, lab.Departures(0, 300)
		rawkafka.CreateTopic(address, topic)
		rawkafka.Append(address, topic, flights)
		noon := time.Date(2001, 1, 1, 12, 0, 0, 0, time.UTC)
		afternoon := slices.IndexFunc(flights, func(r record.Record) bool { return !r.Timestamp.Before(noon) })
		for _, q := range []struct {
			start           string
			timestamp, want int64
		}{{"the earliest record", -2, 0}, {"noon on January 1", noon.UnixMilli(), int64(afternoon)}, {"the latest offset", -1, int64(len(flights))}} {
			call := fmt.Sprintf("%s(leader, %q, %d)", name, topic, q.timestamp)
			offset := Call(call, func() int64 { return offsetAt(address, topic, q.timestamp) })
			if offset < 0 || offset > int64(len(flights)) {
				Stop("%s returns %d, but the log ends at offset %d; check which field you return", call, offset, len(flights))
			}
			Notef("%-19s is offset %d", q.start, offset)
			switch {
			case offset > q.want:
				return Damage("a consumer that starts at %s skips %d flights", q.start, offset-q.want)
			case offset < q.want:
				return Damage("a consumer that starts at %s gets %d older flights", q.start, q.want-offset)
			}
		}
		return OK("the broker understands your request, and you understand its response")
	})
}
