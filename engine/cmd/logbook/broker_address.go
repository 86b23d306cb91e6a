package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"logbook/engine/internal/clients/clusterurl"
	"logbook/engine/internal/storage/logdirs"
	"logbook/engine/kafkaclient"
	"logbook/engine/opener"
)

// targetKind reports whether --broker names Logbook brokers, a Kafka cluster or a directory. A bare word is always a
// host, even if a directory of the same name exists.
func (o *globalFlags) targetKind() opener.Kind {
	switch b := strings.TrimSpace(o.brokers); {
	case hasPrefixFold(b, "kafka://"):
		return opener.Kafka
	case filepath.IsAbs(b) || strings.HasPrefix(b, ".") || strings.HasPrefix(b, "~"):
		return opener.Directory
	case !strings.ContainsAny(b, ":,") && (strings.Contains(strings.TrimSuffix(b, "/"), "/") || strings.HasSuffix(b, "/") && logdirs.IsDataDirectory(b)):
		return opener.Directory
	}
	return opener.Brokers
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

// addresses parses --broker into host:port addresses. It also accepts a bare host, a bare port and logbook://host:port.
func (o *globalFlags) addresses() ([]string, error) {
	if o.targetKind() != opener.Brokers {
		return nil, usageError{errors.New("this command needs a Logbook broker's native port (LOGBOOK_BROKER_PORT, 9400 by default); " +
			"kafka:// addresses and directories work with produce, consume, topic and group")}
	}
	var out []string
	for _, a := range strings.FieldsFunc(o.brokers, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) }) {
		kind, rest, named := strings.Cut(a, "://")
		switch {
		case named && !strings.EqualFold(kind, "logbook"):
			return nil, usageError{fmt.Errorf("invalid broker address %q; use host:port, with the broker's LOGBOOK_BROKER_PORT (9400 by default)",
				redactPassword(a))}
		case named:
			a = rest
		}
		if a = strings.TrimSuffix(a, "/"); strings.ContainsAny(a, "@?") {
			return nil, usageError{errors.New("--broker takes only host:port; use --user and --token for credentials, and --tls for TLS")}
		}
		if _, err := strconv.ParseUint(a, 10, 16); err == nil {
			a = "127.0.0.1:" + a
		}
		if ip := net.ParseIP(strings.Trim(a, "[]")); ip != nil || a != "" && !strings.ContainsAny(a, ":/@ ") {
			a = net.JoinHostPort(strings.Trim(a, "[]"), "9400")
		}
		out = append(out, a)
	}
	if len(out) == 0 {
		return nil, usageError{errors.New("--broker is empty" + emptyValueHint)}
	}
	return out, nil
}
