package takeover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/offsets"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// A backWriter saves Logbook's topics and groups to Kafka's internal topics.
type backWriter struct {
	writeBack *kafkadir.WriteBack
	defaults  topic.Settings // the topic defaults that come from Kafka
	isFlagSet func(flag string) bool
	logger    *slog.Logger
}

// save writes what has changed since the last call.
func (w backWriter) save(ctx context.Context, s *service.Service) error {
	effective := func(t *metadata.Topic) []topic.EffectiveSetting {
		return slices.DeleteFunc(w.markChosen(s.EffectiveSettingsOf(t)), w.isKafkaDefault)
	}
	if err := w.writeBack.SaveTopics(s.Image(), effective); err != nil {
		return err
	}

	own, err := retry(ctx, s.Coordinator().ClassicGroups)
	if err != nil {
		return fmt.Errorf("takeover: listing the groups: %w", err)
	}
	isShare := map[string]bool{}
	for _, g := range own {
		isShare[g.Name] = g.Type == "share"
	}
	return errors.Join(w.saveConsumerGroups(ctx, s, isShare), w.saveShareGroups(ctx, s, isShare))
}

// isKafkaDefault reports whether Kafka gives a topic this value by itself. As a topic setting, it
// would hide a later change of Kafka's default.
func (w backWriter) isKafkaDefault(s topic.EffectiveSetting) bool {
	_, ok := w.defaults[s.Name]
	return ok && s.Source == topic.SourceStartup
}

// retentionFlags maps topic settings to the flags whose value 0 means unlimited.
var retentionFlags = map[string]string{"retention.ms": "retention-age", "retention.bytes": "retention-bytes"}

// markChosen marks the unlimited retention that the user asked for with a flag. The broker reports it
// as its built-in default, which would not replace Kafka's.
func (w backWriter) markChosen(settings []topic.EffectiveSetting) []topic.EffectiveSetting {
	settings = slices.Clone(settings)
	for i, s := range settings {
		if flag, ok := retentionFlags[s.Name]; ok && s.Source == topic.SourceDefault && w.isFlagSet(flag) {
			settings[i].Source = topic.SourceStartup
		}
	}
	return settings
}

// saveConsumerGroups also covers the groups that only Kafka's files have. Logbook has deleted those,
// so their offsets need tombstones.
func (w backWriter) saveConsumerGroups(ctx context.Context, s *service.Service, isShare map[string]bool) error {
	groups := map[string]map[service.Partition]kafkadir.Commit{}
	for _, name := range allNames(w.writeBack.Groups(), isShare) {
		if isShare[name] {
			continue
		}
		committed, err := committedBy(ctx, s, name)
		if isPermanent(ctx, err) {
			continue
		}
		if err != nil {
			return err
		}

		groups[name] = map[service.Partition]kafkadir.Commit{}
		for p, o := range committed {
			groups[name][p] = kafkadir.Commit{Offset: o.Offset, Metadata: o.Note.Metadata}
		}
	}
	return w.writeBack.SaveCommitted(groups, time.Now())
}

func (w backWriter) saveShareGroups(ctx context.Context, s *service.Service, isShare map[string]bool) error {
	inKafka := w.writeBack.ShareGroups()
	for _, name := range allNames(inKafka, isShare) {
		if !isShare[name] && !slices.Contains(inKafka, name) || !w.writeBack.CanSaveShareGroup(name) {
			continue
		}
		starts, err := committedBy(ctx, s, name)
		if isPermanent(ctx, err) {
			continue
		}
		if err != nil {
			return err
		}

		if !isShare[name] {
			starts = nil
		}
		if err := w.writeBack.SaveShareOffsets(name, withoutNotes(starts), time.Now()); err != nil {
			return err
		}
	}
	return nil
}

func allNames(inKafka []string, own map[string]bool) []string {
	names := slices.AppendSeq(slices.Clone(inKafka), maps.Keys(own))
	slices.Sort(names)
	return slices.Compact(names)
}

// isPermanent reports whether a group's offsets cannot be looked up at all. They then stay in
// Kafka's files as they are.
func isPermanent(ctx context.Context, err error) bool {
	e, ok := errors.AsType[*failure.Error](err)
	return ok && ctx.Err() == nil && !e.Code.Retriable()
}

// warnAboutShareGroups names the share groups that save omits.
func (w backWriter) warnAboutShareGroups(s *service.Service) {
	listed := make(chan []coordinator.ClassicGroup, 1)
	s.Coordinator().ClassicGroups(func(groups []coordinator.ClassicGroup, _ error) { listed <- groups }) // save reports the error
	for _, g := range <-listed {
		if g.Type == "share" && !w.writeBack.CanSaveShareGroup(g.Name) {
			w.logger.Warn("a share group's positions are not written back, because Kafka has share groups "+
				"disabled or had another group of this name; if you start Kafka, "+offsets.ShareGroupAdvice,
				"group", g.Name)
		}
	}
}

const (
	// writeBackInterval is the minimum pause between saves to Kafka's internal topics.
	writeBackInterval = time.Second
	// writeBackIdleFactor limits the time spent saving: after a save, the loop idles at least this many times as long as
	// the save took.
	writeBackIdleFactor = 20
)

// run calls save periodically until ctx is done.
func (w backWriter) run(ctx context.Context, s *service.Service) {
	for pause := writeBackInterval; ; {
		if schedule.Sleep(ctx, pause) != nil {
			return
		}
		began := time.Now()
		if err := w.save(ctx, s); err != nil && ctx.Err() == nil {
			w.logger.Warn("cannot write changes back to Kafka's internal topics; will retry", "error", err)
		}
		pause = max(writeBackInterval, writeBackIdleFactor*time.Since(began))
	}
}
