package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// decidesDelivery reports whether a group setting decides which records the group gets. The others
// only tune it, or belong to features that the target may lack.
func decidesDelivery(name string) bool {
	return name == metadata.ShareIsolation || name == metadata.ShareStart
}

// isRefusal reports whether err would recur, because of a permission or of what a log supports.
func isRefusal(err error) bool {
	return hasCode(err, failure.Unauthorized) || hasCode(err, failure.BadRequest)
}

// copyGroupSettings gives the selected groups their settings in the target. It fails if a group
// would get other records there.
func (t *copyJob) copyGroupSettings(ctx context.Context, groups sourceGroups) error {
	source, err := t.from.Transport().GroupSettings(ctx)
	if err != nil && !isRefusal(err) {
		return fmt.Errorf("mirror: cannot read the settings of groups: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(groups.shares)) {
		if _, read := source[name]; !read && err != nil {
			return fmt.Errorf("mirror: cannot read the settings of share group %q, such as %s: %w; %s",
				name, metadata.ShareIsolation, err, skipSharesAdvice)
		}
	}

	maps.DeleteFunc(source, func(name string, settings topic.Settings) bool {
		if t.opt.SkipShareGroups {
			maps.DeleteFunc(settings, func(setting, _ string) bool { return strings.HasPrefix(setting, "share.") })
		}
		return len(settings) == 0 || !t.selects(name, groups)
	})
	if len(source)+len(groups.shares) == 0 {
		return nil
	}

	target, err := t.to.Transport().GroupSettings(ctx)
	if err != nil && !isRefusal(err) {
		return fmt.Errorf("mirror: cannot read the settings of groups in the target: %w", err)
	}
	for name := range groups.shares {
		t.warnOfOwnSettings(name, source[name], target[name])
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(source)) {
		errs = append(errs, t.storeGroupSettings(ctx, name, source[name], target[name]))
	}
	return errors.Join(errs...)
}

// selects reports whether a group belongs to the copy. One that has not started yet has no topics,
// so only a copy of all topics includes it.
func (t *copyJob) selects(group string, groups sourceGroups) bool {
	if !t.opt.includesGroup(group) {
		return false
	}
	return len(t.opt.Groups) > 0 || len(t.opt.Topics) == 0 ||
		groups.consumers[group] != nil || groups.shares[group] != nil
}

func (t *copyJob) warnOfOwnSettings(group string, source, target topic.Settings) {
	for name, value := range target {
		if _, ok := source[name]; !ok {
			t.warn("group %q: %s=%s is set only in the target, and is left unchanged", group, name, value)
		}
	}
}

func (t *copyJob) storeGroupSettings(ctx context.Context, group string, source, target topic.Settings) error {
	maps.DeleteFunc(source, func(name, value string) bool { return target[name] == value })
	if len(source) == 0 {
		return nil
	}
	err := t.to.Transport().SetGroupSettings(ctx, group, source)
	if !isRefusal(err) {
		return wrapGroupSettingsError(group, err)
	}

	// Find out which are refused. In reverse order, a session timeout precedes the heartbeat
	// interval that must be below it.
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(source))) {
		err := t.to.Transport().SetGroupSettings(ctx, group, topic.Settings{name: source[name]})
		switch {
		case !isRefusal(err):
			if err != nil {
				return wrapGroupSettingsError(group, err)
			}
		case decidesDelivery(name):
			return fmt.Errorf("mirror: the target refuses %s=%s for share group %q: %w; %s",
				name, source[name], group, err, skipSharesAdvice)
		default:
			t.warn("group %q: cannot set %s=%s in the target: %v", group, name, source[name], err)
		}
	}
	return nil
}

func wrapGroupSettingsError(group string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("mirror: cannot store the settings of group %q: %w", group, err)
}
