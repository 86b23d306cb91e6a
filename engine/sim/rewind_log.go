package sim

import (
	"context"
	"log/slog"
	"slices"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/topic"
)

// rewindLog is a slog.Handler that collects the commits that the coordinators have moved back, for
// an operator's unclean election or a recovery with an empty log. That command may have failed since.
type rewindLog []rewind

type rewind struct {
	group     string
	partition topic.Partition
	from, to  int64
}

// moved reports whether rewinds, one or several in a row, took a commit from one offset to another.
func (l *rewindLog) moved(group string, p topic.Partition, from, to int64) bool {
	reached := []int64{from}
	for _, r := range *l {
		if r.group == group && r.partition == p && slices.Contains(reached, r.from) {
			reached = append(reached, r.to)
		}
	}
	return slices.Contains(reached[1:], to)
}

func (l *rewindLog) Handle(_ context.Context, entry slog.Record) error {
	if entry.Message != coordinator.RewindMessage {
		return nil
	}

	values := map[string]slog.Value{}
	for a := range entry.Attrs {
		values[a.Key] = a.Value
	}
	p, _ := values["partition"].Any().(topic.Partition)
	*l = append(*l, rewind{values["group"].String(), p, values["from"].Int64(), values["to"].Int64()})
	return nil
}

func (*rewindLog) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelWarn }

func (l *rewindLog) WithAttrs([]slog.Attr) slog.Handler { return l }

func (l *rewindLog) WithGroup(string) slog.Handler { return l }
