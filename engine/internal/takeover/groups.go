package takeover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/offsets"
	"logbook/engine/kafkadir"
	"logbook/engine/service"
)

// Apache Kafka and Logbook can take turns serving one data directory, so each must see the other's topics and
// committed offsets. Logbook imports Kafka's state before accepting clients, and writes its own changes back
// periodically and at shutdown.

// importGroups copies the offsets that Kafka's groups have committed since Logbook last ran.
func importGroups(ctx context.Context, s *service.Service, k *kafkadir.Keeper, logger *slog.Logger) error {
	for _, name := range k.Groups() {
		if err := importGroup(ctx, s, k, name); err != nil {
			if ctx.Err() != nil {
				return err
			}
			logger.Warn("cannot import a Kafka group's committed offsets", "group", name, "error", err)
		}
	}
	return writeBack(ctx, s, k)
}

func importGroup(ctx context.Context, s *service.Service, k *kafkadir.Keeper, name string) error {
	if _, err := retry(ctx, func(done func(service.BrokerID, error)) { s.FindClassic(name, done) }); err != nil {
		return err
	}
	here, err := committedBy(ctx, s, name)
	if err != nil {
		return err
	}
	offsets := map[service.Partition]int64{}
	for p, o := range here {
		offsets[p] = o.Offset
	}
	set := map[service.Partition]service.NotedOffset{}
	var gone []service.Partition
	for p, c := range k.Changes(name, offsets) {
		switch {
		case c.Offset < 0:
			gone = append(gone, p)
		case s.Image().Check(p) == nil: // import the offset only if its partition still exists
			set[p] = service.NotedOffset{Offset: c.Offset, Note: service.CommitNote{LeaderEpoch: -1, Metadata: c.Metadata}}
		}
	}
	if len(gone) > 0 {
		if _, err := retry(ctx, func(done func(map[service.Partition]error, error)) {
			s.DeleteOffsets(name, gone, func([]group.ClassicMember, string) bool { return false }, done)
		}); err != nil {
			return err
		}
	}
	if len(set) == 0 {
		return nil
	}
	return retryCall(ctx, func(done func(error)) { s.CommitClassic(name, group.ClassicRequest{Generation: -1}, set, done) })
}

func committedBy(ctx context.Context, s *service.Service, name string) (map[service.Partition]service.NotedOffset, error) {
	return retry(ctx, func(done func(map[service.Partition]service.NotedOffset, error)) { s.CommittedNotes(name, done) })
}

// retry repeats a request while it fails with a retriable error.
func retry[T any](ctx context.Context, ask func(done func(T, error))) (T, error) {
	type reply struct {
		v   T
		err error
	}
	for {
		replied := make(chan reply, 1)
		ask(func(v T, err error) { replied <- reply{v, err} })
		r := <-replied
		if e, ok := errors.AsType[*service.Error](r.err); !ok || !e.Code.Retriable() {
			return r.v, r.err
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return r.v, errors.Join(ctx.Err(), r.err)
		}
	}
}

// retryCall is like retry, for a request that returns only an error.
func retryCall(ctx context.Context, ask func(done func(error))) error {
	_, err := retry(ctx, func(done func(struct{}, error)) { ask(func(err error) { done(struct{}{}, err) }) })
	return err
}

// warnAboutShareGroups names the share groups, which writeBack omits.
func warnAboutShareGroups(s *service.Service, logger *slog.Logger) {
	listed := make(chan []service.ClassicGroup, 1)
	s.ClassicGroups(func(groups []service.ClassicGroup, _ error) { listed <- groups }) // writeBack reports the error
	for _, g := range <-listed {
		if g.Type == "share" {
			logger.Warn("a share group's positions are not written back to Kafka; "+
				"if you start Kafka, "+offsets.ShareGroupAdvice, "group", g.Name)
		}
	}
}

// writeBack saves topic and offset changes to Kafka's internal topics.
func writeBack(ctx context.Context, s *service.Service, k *kafkadir.Keeper) error {
	if err := k.SaveTopicsAndRetention(s.Image(), s.EffectiveSettingsOf); err != nil {
		return err
	}
	names := map[string]bool{}
	// Include every group found in __consumer_offsets. If Logbook has since deleted one, its offsets need tombstones.
	for _, name := range k.Groups() {
		names[name] = true
	}
	own, err := retry(ctx, s.ClassicGroups)
	if err != nil {
		return fmt.Errorf("takeover: listing the groups: %w", err)
	}
	for _, g := range own {
		names[g.Name] = g.Type != "share"
	}
	groups := map[string]map[service.Partition]kafkadir.Commit{}
	for name, committer := range names {
		if !committer {
			continue
		}
		offsets, err := committedBy(ctx, s, name)
		// Skip a group whose offset lookup fails with a permanent error. Its offsets in __consumer_offsets stay as they are.
		if e, ok := errors.AsType[*service.Error](err); ok && ctx.Err() == nil && !e.Code.Retriable() {
			continue
		}
		if err != nil {
			return err
		}
		groups[name] = map[service.Partition]kafkadir.Commit{}
		for p, o := range offsets {
			groups[name][p] = kafkadir.Commit{Offset: o.Offset, Metadata: o.Note.Metadata}
		}
	}
	return k.SaveCommitted(groups, time.Now())
}

// Logbook periodically writes its state back to Kafka's internal topics.
const (
	// writeBackInterval is the minimum pause between saves to Kafka's internal topics.
	writeBackInterval = time.Second
	// writeBackIdleFactor limits the time spent saving: after a save, the loop idles at least this many times as long as
	// the save took.
	writeBackIdleFactor = 20
)

// writeBackLoop calls writeBack periodically until ctx is done.
func writeBackLoop(ctx context.Context, s *service.Service, k *kafkadir.Keeper, logger *slog.Logger) {
	for pause := writeBackInterval; ; {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		began := time.Now()
		if err := writeBack(ctx, s, k); err != nil && ctx.Err() == nil {
			logger.Warn("cannot write changes back to Kafka's internal topics; will retry", "error", err)
		}
		pause = max(writeBackInterval, writeBackIdleFactor*time.Since(began))
	}
}
