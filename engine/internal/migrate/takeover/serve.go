// Package takeover runs Logbook as a drop-in replacement for an Apache Kafka broker, on the same directory and
// address. Kafka can resume afterwards and sees everything written in the meantime.
package takeover

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/replica"
	"logbook/engine/server"
	"logbook/engine/service"
)

// Serve locks a stopped Kafka broker's data directory and calls runBroker, which must run a Logbook broker with the
// given settings. Afterwards, Serve saves topics, offsets and transactions in Kafka's format and unlocks the
// directory. isFlagSet is as in Properties.Apply.
//
// It returns the error of any of these steps.
func Serve(
	ctx context.Context, d *kafkadir.Directory, s server.Settings, isFlagSet func(flag string) bool,
	logger *slog.Logger, runBroker func(context.Context, server.Settings) error,
) (err error) {
	defaults, err := mergeDefaults(d, s.TopicDefaults, isFlagSet)
	if err != nil {
		return err
	}
	d.Retention.Defaults = defaults
	files, lock, err := kafkadir.TakeOver(d, s.Data, replica.BrokerID(s.BrokerID), logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := files.WriteBack.BeginImport(s.Data); err != nil {
		return err
	}

	s.FS, s.TopicDefaults = files, adoptDefaults(defaults, files.WriteBack, logger)
	writer := backWriter{writeBack: files.WriteBack, defaults: s.TopicDefaults, isFlagSet: isFlagSet, logger: logger}
	if err := withOfflineBroker(ctx, s, logger, func(ctx context.Context, b *service.Service) error {
		if err := reconcileTransactions(ctx, b, files.WriteBack, logger); err != nil {
			return err
		}
		if err := importGroups(ctx, b, files.WriteBack, logger); err != nil {
			return err
		}
		return writer.save(ctx, b)
	}); err != nil {
		return err
	}
	loopCtx, stop := context.WithCancel(ctx)
	defer stop()
	var loop sync.WaitGroup
	s.Opened = func(b *server.Server) {
		loop.Go(func() { writer.run(loopCtx, b.Service()) })
	}
	logger.Info("serving an Apache Kafka directory", "logs", d.Path, "cluster", d.Cluster, "topics", len(d.Topics), "data", s.Data)
	err = runBroker(ctx, s)
	stop()
	loop.Wait()
	ctx, done := context.WithTimeout(context.WithoutCancel(ctx), finalWriteBackTimeout)
	defer done()
	var transactions map[string]transaction.Transaction
	err = errors.Join(err, withOfflineBroker(ctx, s, logger, func(ctx context.Context, b *service.Service) error {
		transactions = awaitDecided(ctx, b)
		writer.warnAboutShareGroups(b)
		return writer.save(ctx, b)
	}))
	if transactions == nil {
		return err
	}
	// Save the transactions after the broker has stopped, so that none can time out in between.
	return errors.Join(err, files.WriteBack.SaveTransactions(transactions))
}

// finalWriteBackTimeout limits the time for saving topics, offsets and transactions in Kafka's format after the broker
// has stopped.
const finalWriteBackTimeout = 30 * time.Second

// withOfflineBroker calls fn with a broker that accepts no connections.
func withOfflineBroker(ctx context.Context, s server.Settings, logger *slog.Logger, fn func(context.Context, *service.Service) error) error {
	cfg, err := s.Config(slog.New(warningFilter{logger.Handler()}))
	if err != nil {
		return err
	}
	b, err := server.Open(cfg)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	served := make(chan error, 1)
	go func() { served <- b.Serve(ctx, &idleListener{closed: make(chan struct{})}) }()
	if err = awaitCoordinator(ctx, b.Service()); err == nil {
		err = fn(ctx, b.Service())
	}
	stop()
	return errors.Join(err, <-served)
}

// awaitCoordinator waits until the broker leads all partitions of __groups, Logbook's equivalent of
// __consumer_offsets.
func awaitCoordinator(ctx context.Context, s *service.Service) error {
	t := s.Image().Topic(coordinator.GroupsTopic)
	if t == nil {
		return nil
	}
	for id := range t.Partitions {
		if _, err := retry(ctx, func(done func(map[int64]int64, error)) {
			done(s.OpenTransactions(service.Partition{Topic: t.Name, ID: id}))
		}); err != nil {
			return err
		}
	}
	return nil
}

// warningFilter drops log records below the warning level.
type warningFilter struct{ slog.Handler }

func (w warningFilter) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && w.Handler.Enabled(ctx, level)
}

func (w warningFilter) WithAttrs(a []slog.Attr) slog.Handler {
	return warningFilter{w.Handler.WithAttrs(a)}
}
func (w warningFilter) WithGroup(name string) slog.Handler {
	return warningFilter{w.Handler.WithGroup(name)}
}

// idleListener is a net.Listener that never accepts a connection.
type idleListener struct {
	once   sync.Once
	closed chan struct{}
}

func (d *idleListener) Accept() (net.Conn, error) {
	<-d.closed
	return nil, net.ErrClosed
}

func (d *idleListener) Close() error {
	d.once.Do(func() { close(d.closed) })
	return nil
}

func (d *idleListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
