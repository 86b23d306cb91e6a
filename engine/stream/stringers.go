package stream

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// String formats the partition and the record on one line.
func (d Delivered) String() string { return fmt.Sprintf("%s/%d %v", d.Topic, d.Partition, d.Record) }

// String formats the partition, offset and timestamp on one line.
func (a Appended) String() string {
	s := fmt.Sprintf("%s/%d offset=%d", a.Topic, a.Partition, a.Offset)
	if !a.Timestamp.IsZero() {
		s += " time=" + a.Timestamp.UTC().Format(time.RFC3339Nano)
	}
	return s
}

// String formats the committed offset, the high watermark and the lag on one line.
func (o GroupOffset) String() string {
	format := func(n int64, negative string) string {
		if n < 0 {
			return negative
		}
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%v committed=%s end=%s lag=%s", o.Partition, format(o.Offset, "none"), format(o.HighWatermark, "unknown"), format(o.Lag, "unknown"))
}

// String formats the group's state, followed by a line for each member and each partition.
func (g Group) String() string {
	lines := []string{fmt.Sprintf("group %q state=%s generation=%d members=%d", g.Name, g.State, g.Generation, len(g.Members))}
	for _, id := range slices.Sorted(maps.Keys(g.Members)) {
		lines = append(lines, fmt.Sprintf("member %q %v", id, g.Members[id]))
	}
	for _, o := range slices.Concat(g.Offsets, g.Uncommitted) {
		lines = append(lines, o.String())
	}
	return strings.Join(lines, "\n  ")
}
