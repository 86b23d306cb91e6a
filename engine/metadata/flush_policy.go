package metadata

import (
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/topic"
)

// By default, Logbook fsyncs a write before acknowledging it. flush.messages and flush.ms defer the fsync, so they
// weaken durability and take effect only when a user sets or changes them. Values inherited from Logbook 1.0 (which
// ignored them) or copied from another cluster are stored but inactive.
//
// TopicRecord.ActiveFlushSettings lists the active settings. If an older broker rewrites the record, the list is lost and the topic
// returns to the safe default.

// optInSettings lists the settings that take effect only when a user sets or changes them.
var optInSettings = []string{"flush.messages", "flush.ms"}

// ActiveFlushSettings returns the flush settings (flush.messages, flush.ms) that are active after a topic config update. A setting
// is active if the update adds it or changes its value, or if it is still set and listed in activeBefore.
//
// Rewriting the same value does not activate a setting. Mirroring tools do that routinely, and must not turn off
// Logbook's default of fsyncing every write.
func ActiveFlushSettings(before, after topic.Settings, activeBefore []string) (out []string) {
	for _, name := range optInSettings {
		old, was := before[name]
		if v, set := after[name]; set && (!was || old != v || slices.Contains(activeBefore, name)) {
			out = append(out, name)
		}
	}
	return out
}

// Unsynced returns the topic's flush policy: how many acknowledged records may await fsync, and for how long.
func (t *Topic) Unsynced() commitlog.Unsynced { return t.unsynced }

// EverDeferredFsync reports whether the topic has ever been configured to acknowledge writes before fsync. Its
// replicas may then lose records in a crash. Past settings count too, because the controller cannot tell whether the
// records written back then have since been fsynced.
func (t *Topic) EverDeferredFsync() bool {
	return t.hadDeferredFsync || t.unsynced != commitlog.Unsynced{}
}

// flushPolicy derives the flush policy from the flush settings that are in effect.
func flushPolicy(set topic.Settings, acting []string) commitlog.Unsynced {
	if len(acting) == 0 {
		return commitlog.Unsynced{}
	}
	u := commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit}
	if n, ok := set.Number("flush.messages"); ok && slices.Contains(acting, "flush.messages") {
		u.Records = n
	}
	if d, ok := set.Duration("flush.ms"); ok && slices.Contains(acting, "flush.ms") {
		u.Age = d
	}
	if u.Records <= 1 || u.Age < time.Millisecond {
		return commitlog.Unsynced{}
	}
	return u
}
