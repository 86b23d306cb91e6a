// Package daemon runs a broker as a process: it opens the listeners, notifies systemd and shuts the servers down together.
package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"logbook/engine/internal/broker/pausable"
	"logbook/engine/internal/broker/systemd"
	"logbook/engine/server"
)

// HTTPServer serves a broker's HTTP port until ctx is done, and closes the listener.
type HTTPServer func(context.Context, net.Listener, *server.Server, server.Settings, *slog.Logger) error

// Run serves Logbook's own protocol, the Kafka protocol and HTTP until ctx is done or a server fails.
func Run(ctx context.Context, s server.Settings, logger *slog.Logger, serveHTTP HTTPServer) error {
	cfg, err := s.Config(logger)
	if err != nil {
		return err
	}
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", s.BrokerAddress())
	if err != nil {
		return fmt.Errorf("cannot listen on %s (check LOGBOOK_HOST and LOGBOOK_BROKER_PORT): %w", s.BrokerAddress(), err)
	}
	web, err := lc.Listen(ctx, "tcp", s.Address())
	if err != nil {
		ln.Close()
		return fmt.Errorf("cannot listen on %s (check LOGBOOK_HOST and LOGBOOK_PORT%s): %w", s.Address(), describePortConflict(s, s.Port), err)
	}
	b, err := server.Open(cfg)
	if err != nil {
		return errors.Join(err, ln.Close(), web.Close())
	}
	if s.Opened != nil {
		s.Opened(b)
	}
	if s.KafkaPort >= 0 && cfg.Role.Stores() { // a dedicated controller does not serve Kafka clients
		kln, err := lc.Listen(ctx, "tcp", s.KafkaAddress())
		switch {
		case err == nil:
			b.ServeKafka(makePausable(kln))
		case errors.Is(err, syscall.EADDRINUSE) && s.KafkaPort == server.DefaultSettings().KafkaPort:
			// The default Kafka port is taken, probably by another broker on this machine. Warn and keep serving the other
			// protocols instead of failing to start.
			logger.Warn("the Kafka listener is disabled because its port is in use; set LOGBOOK_KAFKA_PORT to another port or to off", "address", s.KafkaAddress())
		default:
			return errors.Join(fmt.Errorf("cannot listen on %s (check LOGBOOK_HOST and LOGBOOK_KAFKA_PORT%s): %w",
				s.KafkaAddress(), describePortConflict(s, s.KafkaPort), err), b.Close(), ln.Close(), web.Close())
		}
	}
	for _, x := range []struct {
		port     int
		variable string
		serve    func(net.Listener)
	}{
		{s.ExternalPort, "LOGBOOK_EXTERNAL_PORT", func(ln net.Listener) { b.ServeExternal(ln, s.ExternalAdvertise) }},
		{s.KafkaExternalPort, "LOGBOOK_KAFKA_EXTERNAL_PORT", func(ln net.Listener) { b.ServeKafkaExternal(makePausable(ln), s.KafkaExternalAdvertise) }},
	} {
		if x.port < 0 {
			continue
		}
		address := net.JoinHostPort(s.Host, strconv.Itoa(x.port))
		external, err := lc.Listen(ctx, "tcp", address)
		if err != nil {
			return errors.Join(fmt.Errorf("cannot listen on %s (check LOGBOOK_HOST and %s%s): %w", address, x.variable, describePortConflict(s, x.port), err),
				b.Close(), ln.Close(), web.Close())
		}
		x.serve(external)
	}
	needsCertificate := cfg.ServerTLS != nil && cfg.ServerTLS.ClientCAs != nil
	anyone := s.Token == "" && !s.Authenticate && !needsCertificate
	if ip := net.ParseIP(s.Host); anyone && ip != nil && ip.IsUnspecified() {
		logger.Warn("listening on all interfaces without a token, so anyone who can connect may read and write; set LOGBOOK_TOKEN or restrict LOGBOOK_HOST")
	}
	if cfg.ServerTLS != nil {
		open := cfg.ServerTLS.Clone()
		if open.ClientCAs != nil {
			// Health checks and browsers with a password have no certificate, so the handler decides.
			open.ClientAuth = tls.VerifyClientCertIfGiven
		}
		web = tls.NewListener(web, open)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if s.Lifetime > 0 {
		ctx, stop = context.WithTimeout(ctx, s.Lifetime)
		defer stop()
	}
	var both sync.WaitGroup
	var problems [2]error
	both.Go(func() { defer stop(); problems[0] = b.Serve(ctx, ln) })
	both.Go(func() { defer stop(); problems[1] = serveHTTP(ctx, web, b, s, logger) })
	if err := systemd.Notify(systemd.Ready); err != nil {
		logger.Warn("cannot notify systemd that the broker is ready", "error", err)
	}
	defer context.AfterFunc(ctx, func() { _ = systemd.Notify(systemd.Stopping) })()
	both.Wait()
	return errors.Join(problems[:]...)
}

// makePausable lets the broker close a Kafka port while a bad disk keeps it offline.
func makePausable(ln net.Listener) net.Listener {
	return pausable.New(ln, func(address string) (net.Listener, error) {
		return net.Listen("tcp", address)
	})
}

// describePortConflict returns text for a listen error if several settings use the given port, such as
// "; LOGBOOK_PORT and LOGBOOK_KAFKA_PORT are both 9092". Otherwise it returns "".
func describePortConflict(s server.Settings, port int) string {
	var same []string
	for _, x := range []struct {
		variable string
		port     int
	}{
		{"LOGBOOK_BROKER_PORT", s.BrokerPort}, {"LOGBOOK_PORT", s.Port}, {"LOGBOOK_KAFKA_PORT", s.KafkaPort}, {"LOGBOOK_EXTERNAL_PORT", s.ExternalPort},
		{"LOGBOOK_KAFKA_EXTERNAL_PORT", s.KafkaExternalPort},
	} {
		if x.port == port && port > 0 {
			same = append(same, x.variable)
		}
	}
	if len(same) < 2 {
		return ""
	}
	return fmt.Sprintf("; %s are both %d", strings.Join(same, " and "), port)
}
