package takeover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/schedule"
	"logbook/engine/service"
)

// Apache Kafka and Logbook can take turns serving one data directory, so each must see the other's topics and
// committed offsets. Logbook imports Kafka's state before accepting clients, and writes its own changes back
// periodically and at shutdown.

// importGroups copies the positions in Kafka's files that Logbook's groups lack. If that fails, the
// broker must not start: its consumers would skip or repeat records, and a write-back would replace
// the positions.
func importGroups(ctx context.Context, s *service.Service, k *kafkadir.WriteBack, logger *slog.Logger) error {
	for _, kind := range []groupKind{
		{k.Groups(), k.Changes, commitOffsets},
		{k.ShareGroups(), k.ShareChanges, setStartOffsets},
	} {
		for _, name := range kind.names {
			if err := group.CheckName(name); err != nil && name != "" {
				logger.Warn("no client can use this group until Kafka serves the directory again",
					"group", name, "error", err)
				continue
			}
			if err := importGroup(ctx, s, name, kind); err != nil {
				return fmt.Errorf("takeover: cannot import the positions of group %q: %w; "+
					"if this persists, start Kafka and delete the group", name, err)
			}
		}
	}
	return k.EndImport()
}

// groupKind says how to import consumer groups or share groups.
type groupKind struct {
	names   []string
	changes func(name string, own map[service.Partition]int64) map[service.Partition]kafkadir.Commit
	store   func(s *service.Service, name string, set map[service.Partition]kafkadir.Commit, done func(error))
}

func commitOffsets(s *service.Service, name string, set map[service.Partition]kafkadir.Commit, done func(error)) {
	noted := map[service.Partition]coordinator.OffsetAndMetadata{}
	for p, c := range set {
		note := coordinator.OffsetMetadata{LeaderEpoch: -1, Metadata: c.Metadata}
		noted[p] = coordinator.OffsetAndMetadata{Offset: c.Offset, Note: note}
	}
	s.Coordinator().CommitClassic(name, group.ClassicRequest{Generation: -1}, noted, done)
}

func setStartOffsets(s *service.Service, name string, set map[service.Partition]kafkadir.Commit, done func(error)) {
	starts := map[service.Partition]int64{}
	for p, c := range set {
		starts[p] = c.Offset
	}
	s.Coordinator().SetShared(name, starts, done)
}

func importGroup(ctx context.Context, s *service.Service, name string, kind groupKind) error {
	if _, err := retry(ctx, func(done func(service.BrokerID, error)) { s.Coordinator().FindClassic(name, done) }); err != nil {
		return err
	}
	here, err := committedBy(ctx, s, name)
	if err != nil {
		return err
	}

	set := map[service.Partition]kafkadir.Commit{}
	var gone []service.Partition
	for p, c := range kind.changes(name, withoutNotes(here)) {
		switch {
		case c.Offset < 0:
			gone = append(gone, p)
		case s.Image().Check(p) == nil: // import the offset only if its partition still exists
			set[p] = c
		}
	}

	if len(gone) > 0 {
		if _, err := retry(ctx, func(done func(map[service.Partition]error, error)) {
			s.Coordinator().DeleteOffsets(name, gone, func([]group.ClassicMember, string) bool { return false }, done)
		}); err != nil {
			return err
		}
	}
	if len(set) == 0 {
		return nil
	}
	return retryCall(ctx, func(done func(error)) { kind.store(s, name, set, done) })
}

func withoutNotes(noted map[service.Partition]coordinator.OffsetAndMetadata) map[service.Partition]int64 {
	out := make(map[service.Partition]int64, len(noted))
	for p, o := range noted {
		out[p] = o.Offset
	}
	return out
}

func committedBy(ctx context.Context, s *service.Service, name string) (map[service.Partition]coordinator.OffsetAndMetadata, error) {
	return retry(ctx, func(done func(map[service.Partition]coordinator.OffsetAndMetadata, error)) {
		s.Coordinator().CommittedWithMetadata(name, done)
	})
}

// retry repeats a request while it fails with a retriable error.
func retry[T any](ctx context.Context, ask func(done func(T, error))) (T, error) {
	for {
		value, err := schedule.Await(context.WithoutCancel(ctx), ask)
		if e, ok := errors.AsType[*failure.Error](err); !ok || !e.Code.Retriable() {
			return value, err
		}
		if schedule.Sleep(ctx, 10*time.Millisecond) != nil {
			return value, errors.Join(ctx.Err(), err)
		}
	}
}

// retryCall is like retry, for a request that returns only an error.
func retryCall(ctx context.Context, ask func(done func(error))) error {
	_, err := retry(ctx, func(done func(struct{}, error)) { ask(func(err error) { done(struct{}{}, err) }) })
	return err
}
