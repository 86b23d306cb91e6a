package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/internal/clients/clusterurl"
	"logbook/engine/kafkaclient"
	"logbook/engine/opener"
	"logbook/engine/wire"
)

// targetKind reports whether --broker names Logbook brokers, a Kafka cluster or a directory. A bare word is always a
// host, even if a directory of the same name exists.
func (o *globalFlags) targetKind() opener.Kind {
	switch b := strings.TrimSpace(o.brokers); {
	case hasPrefixFold(b, "kafka://"):
		return opener.Kafka
	case filepath.IsAbs(b) || strings.HasPrefix(b, ".") || strings.HasPrefix(b, "~"):
		return opener.Directory
	case !strings.ContainsAny(b, ":,") && (strings.Contains(strings.TrimSuffix(b, "/"), "/") || strings.HasSuffix(b, "/") && isDataDirectory(b)):
		return opener.Directory
	}
	return opener.Brokers
}

func isDataDirectory(dir string) bool {
	for _, name := range []string{"__cluster_metadata", "topics"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return true
		}
	}
	return false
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
	if _, unreachable := errors.AsType[*net.OpError](err); unreachable && isDataDirectory(o.brokers) {
		return &hintedError{err, exitUnreachable, "to open the directory of that name, write ./" + o.brokers}
	}
	return err
}

func (o *globalFlags) withDirectory(cmd *cobra.Command, f func(c logClient) error) error {
	dir, err := expandHome(o.brokers)
	if err != nil {
		return usageError{err}
	}
	if cmd.CommandPath() != "logbook topic create" && !isDataDirectory(dir) {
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

// kafkaOptions returns the bootstrap servers, TLS configuration and SASL mechanism for a kafka:// address in --broker.
func (o *globalFlags) kafkaOptions() (opt kafkaclient.Options, err error) {
	u, err := o.kafkaURL()
	if err != nil {
		return opt, err
	}

	a, err := clusterurl.Parse(u.String())
	if e, ok := errors.AsType[*clusterurl.NoPasswordError](err); ok {
		return opt, fmt.Errorf("no password was given for user %q; put it in LOGBOOK_TOKEN", e.User)
	}
	if err != nil {
		return opt, err
	}

	return kafkaclient.Options{Brokers: a.Hosts, TLS: a.TLS, SASL: a.SASL}, nil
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

var addressPassword = regexp.MustCompile(`^((?:\s*\w+://)?[^:/@]*:).*@`)

// redactPassword hides the password in an address such as kafka://user:password@host, so that it can be printed.
func redactPassword(address string) string {
	return addressPassword.ReplaceAllString(address, "${1}***@")
}

// kafkaURL combines a kafka:// address with the credential and TLS flags. Values in the address take precedence.
func (o *globalFlags) kafkaURL() (*url.URL, error) {
	rest, query, _ := strings.Cut(strings.TrimSpace(o.brokers)[len("kafka://"):], "?")
	at := strings.LastIndexByte(rest, '@') + 1
	// url.Parse rejects a comma-separated host list, so parse the address with the placeholder "hosts" in its place.
	u, err := url.Parse("kafka://" + rest[:at] + "hosts?" + query)
	if err != nil {
		// The parse error is left out, because it quotes the address, which may contain a password.
		return nil, errors.New("--broker is not a valid address; write kafka://host:9092, and give a password with --token")
	}
	var hosts []string
	for host := range strings.FieldsSeq(strings.NewReplacer(",", " ", "kafka://", "").Replace(strings.TrimSuffix(rest[at:], "/"))) {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(strings.Trim(host, "[]"), "9092")
		}
		hosts = append(hosts, host)
	}
	u.Host = strings.Join(hosts, ",")
	password, hasPassword := u.User.Password()
	if !hasPassword {
		password = o.token
	}
	if o.user+password != "" {
		u.User = url.UserPassword(cmp.Or(u.User.Username(), normalizeUser(o.user), "token"), password)
	}
	q, err := url.ParseQuery(query)
	if err != nil {
		return nil, errors.New("--broker has malformed parameters; write them like ?tls=true&sasl=plain")
	}
	for name, value := range map[string]string{"tls": "true", "ca": o.ca, "cert": o.cert, "key": o.key} {
		if o.tls && value != "" && !q.Has(name) {
			if value, err = expandHome(value); err != nil {
				return nil, err
			}
			q.Set(name, value)
		}
	}
	u.RawQuery = q.Encode()
	return u, nil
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
