package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/migrate/takeover"
	"logbook/engine/server"
	"logbook/engine/web"
)

// serveKafka runs a broker on the Apache Kafka data directory that a server.properties file describes. Explicit flags
// and environment variables override the file.
func serveKafka(ctx context.Context, file string, s server.Settings, flags *pflag.FlagSet, logger *slog.Logger) error {
	properties, err := takeover.ReadProperties(file)
	if err != nil {
		return usageError{err}
	}
	logs, err := properties.Directory()
	if err != nil {
		return usageError{err}
	}
	given := func(flag string) bool {
		if flags.Changed(flag) {
			return flags.Lookup(flag).Value.String() != "" // an empty flag counts as unset
		}
		return os.Getenv("LOGBOOK_"+strings.ReplaceAll(strings.ToUpper(flag), "-", "_")) != ""
	}
	if err := properties.Apply(&s, given, logger); err != nil {
		return usageError{err}
	}
	d, err := kafkadir.Read(logs)
	if err != nil {
		return err
	}
	if err := properties.CheckNode(d); err != nil {
		return usageError{err}
	}
	d.Retention.CheckInterval = properties.RetentionInterval()
	if d.Node > 0 && !given("broker-id") {
		s.BrokerID = d.Node
	}
	if len(s.Peers) > 0 {
		return usageError{errors.New("--kafka-properties supports only a single broker; unset LOGBOOK_PEERS")}
	}
	if s.Controller != "" && s.Controller != "manual" {
		logger.Warn("ignoring the controller setting: --kafka-properties always uses the manual controller", "controller", s.Controller)
	}
	s.Controller = "" // an empty value selects the default controller type for a single broker
	if !given("data") {
		s.Data = logs + ".logbook"
		// Move Logbook's state out of log.dirs, because Kafka refuses to start if it finds an unknown directory there.
		if inside := filepath.Join(logs, ".logbook"); !exists(s.Data) && exists(inside) {
			if err := os.Rename(inside, s.Data); err != nil {
				return err
			}
		}
	}
	return takeover.Serve(ctx, d, s, given, logger, func(ctx context.Context, s server.Settings) error { return web.Run(ctx, s, logger) })
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
