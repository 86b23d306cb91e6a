package takeover

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/service"
)

// An open transaction survives a restart of Logbook and a switch to Kafka, but not a switch from Kafka. Kafka and Logbook
// each have their own coordinator state, so Logbook's is out of date for any producer that Kafka has served since.

// completionTimeout limits the wait for the markers of decided transactions, which an offline partition would hold up.
const completionTimeout = 10 * time.Second

// awaitDecided waits until the transactions that are committed or aborted have their markers, and so their offsets. It
// returns the state of all transactional IDs.
func awaitDecided(ctx context.Context, s *service.Service) map[string]transaction.Transaction {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	for {
		listed := make(chan map[string]transaction.Transaction, 1)
		s.Coordinator().Transactions(func(all map[string]transaction.Transaction, _ error) { listed <- all }) // the caller checks GroupsReady
		all := <-listed
		if !slices.ContainsFunc(slices.Collect(maps.Values(all)), transaction.Transaction.Ending) {
			return all
		}
		if schedule.Sleep(ctx, 10*time.Millisecond) != nil {
			return all
		}
	}
}

// reconcileTransactions makes Logbook's coordinator agree with the logs, before any client connects.
func reconcileTransactions(ctx context.Context, s *service.Service, k *kafkadir.WriteBack, logger *slog.Logger) error {
	own := awaitDecided(ctx, s)
	if err := s.Coordinator().GroupsReady(); err != nil {
		logger.Warn("cannot load the transaction coordinator's state; open transactions stay open", "error", err)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	ids, aborts := k.StaleTransactions(own)
	for _, id := range ids {
		if err := retryCall(ctx, func(done func(error)) { s.Coordinator().Forget(id, done) }); err != nil {
			return fmt.Errorf("takeover: fencing the producer %q, which has used Kafka since: %w", id, err)
		}
	}
	for p, markers := range aborts {
		if err := abortOpen(ctx, s, p, markers); err != nil {
			logger.Warn("cannot abort a transaction that no coordinator knows", "partition", p, "error", err)
		}
	}
	return nil
}

// abortOpen writes the markers whose transactions are still open.
func abortOpen(ctx context.Context, s *service.Service, p service.Partition, markers []record.Marker) error {
	open, err := retry(ctx, func(done func(map[int64]int64, error)) { done(s.OpenTransactions(p)) })
	for _, m := range markers {
		if _, ok := open[m.ProducerID]; ok && err == nil {
			err = retryCall(ctx, func(done func(error)) { s.EndInPartition(p, node.End{Marker: m, LeaderEpoch: node.AnyEpoch}, done) })
		}
	}
	return err
}
