package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/internal/storage/logdirs"
	"logbook/engine/internal/tlsfiles"
	"logbook/engine/kafkaclient"
	"logbook/engine/opener"
	"logbook/engine/wire"
)

func (o *globalFlags) newClient() (*client.Client, error) {
	brokers, err := o.addresses()
	if err != nil {
		return nil, err
	}
	opt := client.Options{Brokers: brokers, User: normalizeUser(o.user), Token: o.token, Name: "logbook command", Patience: o.timeout, Timeout: o.timeout}
	if o.tls {
		if opt.TLS, err = o.clientTLS(); err != nil {
			return nil, usageError{err}
		}
	}
	c, err := client.New(opt)
	if err != nil {
		return nil, usageError{err}
	}
	return c, nil
}

// clientTLS builds the TLS configuration from the flags.
func (o *globalFlags) clientTLS() (*tls.Config, error) {
	files := [3]string{o.ca, o.cert, o.key}
	for i, f := range files {
		path, err := expandHome(f)
		if err != nil {
			return nil, err
		}
		files[i] = path
	}
	cfg, err := tlsfiles.Client(files[0])
	if err == nil {
		err = tlsfiles.WithCertificate(cfg, files[1], files[2])
	}
	return cfg, err
}

// withClient connects to the brokers over Logbook's own protocol, runs the callback, and closes the client. It adds
// hints, such as "did you mean", to the callback's error.
func (o *globalFlags) withClient(f func(c *client.Client) error) error {
	c, err := o.newClient()
	if err != nil {
		return err
	}
	defer c.Close()
	return o.hintCredentials(o.suggestName(c, f(c)))
}

// dialer connects to one broker, without a client's discovery and retries.
func (o *globalFlags) dialer() (d wire.Dialer, err error) {
	d.Hello = wire.Hello{Client: "logbook command", User: normalizeUser(o.user), Token: o.token}
	if o.tls {
		d.TLS, err = o.clientTLS()
	}
	return d, err
}

// hintCredentials adds advice on --user and --token to an unauthorized error. It returns other errors unchanged.
func (o *globalFlags) hintCredentials(err error) error {
	if hasCode(err, wire.Unauthorized) {
		return &hintedError{err, exitFailed, o.credentialsHint()}
	}
	return err
}

// credentialsHint returns advice for an unauthorized error, based on the credentials that were given.
func (o *globalFlags) credentialsHint() string {
	switch {
	case o.token == "":
		return "pass the cluster token with --token (LOGBOOK_TOKEN), or a user with --user (LOGBOOK_USER) and the password with --token"
	case o.user == "":
		return "without --user, --token (LOGBOOK_TOKEN) must be the cluster token; add --user if it is a password"
	}
	return fmt.Sprintf("%s needs the right password in --token and, if ACLs are enforced, a rule in logbook access list", normalizeUser(o.user))
}

// withLog runs f against whatever --broker names: Logbook brokers, a Kafka cluster or a directory.
func (o *globalFlags) withLog(cmd *cobra.Command, f func(c logClient) error) error {
	switch o.targetKind() {
	case opener.Kafka:
		return o.withKafka(cmd, f)
	case opener.Directory:
		return o.withDirectory(cmd, f)
	}
	err := o.withClient(func(c *client.Client) error { return f(c) })
	if _, unreachable := errors.AsType[*net.OpError](err); unreachable && logdirs.IsDataDirectory(o.brokers) {
		return &hintedError{err, exitUnreachable, "to open the directory of that name, write ./" + o.brokers}
	}
	return err
}

func (o *globalFlags) withDirectory(cmd *cobra.Command, f func(c logClient) error) error {
	dir, err := expandHome(o.brokers)
	if err != nil {
		return usageError{err}
	}
	if !rulesOf(cmd).createsDirectory && !logdirs.IsDataDirectory(dir) {
		return fmt.Errorf(`%s is not a Logbook data directory; to create one there, run "logbook topic create"`, dir)
	}
	// Disable retention, so that reading a backup deletes nothing.
	log, err := opener.OpenWith(dir, engine.Options{ManualMaintenance: true, Logger: slog.New(recoveryNotes{cmd.ErrOrStderr()})})
	if err != nil {
		return err
	}
	return errors.Join(f(streamLog{log.Client}), log.Close())
}

func (o *globalFlags) withKafka(cmd *cobra.Command, f func(c logClient) error) (err error) {
	opt, err := o.kafkaOptions()
	if err != nil {
		return usageError{err}
	}
	// Apply --timeout only if the user set it. The Kafka client's own default is longer, so that requests survive a
	// leader election.
	if isFlagGiven(cmd, "timeout") {
		opt.Patience = o.timeout
	}
	c, err := kafkaclient.Dial(opt)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	ctx, cancel := context.WithTimeout(cmd.Context(), o.timeout)
	defer cancel()
	if _, err := c.Topics(ctx); err != nil { // probe the connection, so that an unreachable cluster fails within --timeout
		return hintKafkaPort(err)
	}
	return f(streamLog{c.Client})
}

// saslPlain returns the SASL/PLAIN mechanism for the given credentials, or nil if both are empty. The user
// defaults to "token".
func saslPlain(user, password string) sasl.Mechanism {
	if user+password == "" {
		return nil
	}
	return plain.Auth{User: cmp.Or(user, "token"), Pass: password}.AsMechanism()
}

// franzSecurity converts a TLS configuration and a SASL mechanism, either of which may be nil, to franz-go options.
func franzSecurity(config *tls.Config, mechanism sasl.Mechanism) []kgo.Opt {
	if mechanism == nil {
		return []kgo.Opt{kgo.DialTLSConfig(config)}
	}
	return []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(mechanism)}
}

// hintKafkaPort takes the error from connecting to a kafka:// address, and adds a hint to check the port, TLS and
// SASL.
func hintKafkaPort(err error) error {
	if err == nil || hasCode(err, wire.Unauthorized) {
		return err
	}
	code, hint := classifyError(err)
	return &hintedError{err, code, cmp.Or(hint, "check that the address is a Kafka listener (LOGBOOK_KAFKA_PORT, 9092 by default), and its TLS and SASL options")}
}
