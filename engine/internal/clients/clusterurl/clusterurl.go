// Package clusterurl parses cluster addresses such as kafka://user:password@host:9092,host:9093?tls=true.
package clusterurl

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"logbook/engine/internal/tlsfiles"
)

// Address is a parsed cluster URL.
type Address struct {
	Hosts          []string // bootstrap servers, as host:port
	User, Password string
	TLS            *tls.Config    // nil for plaintext
	SASL           sasl.Mechanism // nil if the connection does not use SASL
}

// cutHosts separates the host list from the rest of an address, which it returns as a URL with a placeholder host.
// url.Parse accepts only a single host.
func cutHosts(address string) (hosts, rest string) {
	scheme, authority, _ := strings.Cut(address, "://")
	suffix := ""
	if i := strings.IndexAny(authority, "/?#"); i >= 0 {
		authority, suffix = authority[:i], authority[i:]
	}
	start := strings.LastIndexByte(authority, '@') + 1
	return authority[start:], scheme + "://" + authority[:start] + "hosts" + suffix
}

// errNotURL deliberately omits the address, which may contain a password.
var errNotURL = errors.New("the address is not a valid URL; write it like kafka://user:password@host:9092,host:9093?tls=true, " +
	"and percent-encode special characters in the password")

// NoPasswordError reports a kafka:// address that asks for SASL without a password. A Kafka client
// would retry such a login until it times out.
type NoPasswordError struct{ User string }

func (e *NoPasswordError) Error() string {
	return fmt.Sprintf("no password was given for user %q; write kafka://USER:PASSWORD@HOST:PORT", e.User)
}

// parseHosts parses a comma-separated list of host:port.
func parseHosts(list string) ([]string, error) {
	var hosts []string
	for host := range strings.SplitSeq(list, ",") {
		u, err := url.Parse("//" + strings.TrimSpace(host))
		if err != nil {
			return nil, errNotURL
		}
		if _, port, err := net.SplitHostPort(u.Host); err != nil || port == "" {
			return nil, fmt.Errorf("%q is not host:port; write each broker like localhost:9092", u.Host)
		}
		hosts = append(hosts, u.Host)
	}
	return hosts, nil
}

// Parse parses a logbook:// or kafka:// URL, and loads the TLS files that it names. It opens no connection.
func Parse(address string) (a Address, err error) {
	hosts, rest := cutHosts(address)
	u, err := url.Parse(rest)
	if err != nil || strings.Contains(u.Path+u.Fragment, "@") {
		return a, errNotURL
	}
	if a.Hosts, err = parseHosts(hosts); err != nil {
		return a, err
	}
	if u.Path != "" && u.Path != "/" || u.Fragment != "" {
		return a, fmt.Errorf("unexpected %q after the hosts; only ?name=value settings may follow them", u.Path+u.Fragment)
	}
	a.User = u.User.Username()
	a.Password, _ = u.User.Password()
	known := []string{"tls", "ca", "cert", "key"}
	if u.Scheme == "kafka" {
		known = append(known, "sasl")
	}
	q, err := url.ParseQuery(u.RawQuery) // unlike ParseQuery, u.Query would silently drop a malformed parameter, such as tls
	if err != nil {
		return a, errNotURL
	}
	for name, values := range q {
		if len(values) > 1 {
			return a, fmt.Errorf("the address parameter %s is given %d times; give it once", name, len(values))
		}
		if !slices.Contains(known, name) {
			return a, fmt.Errorf("unknown setting %q for %s://; supported settings: %s", name, u.Scheme, strings.Join(known, ", "))
		}
	}
	switch use := q.Get("tls"); {
	case use == "true" || use == "" && q.Get("ca")+q.Get("cert")+q.Get("key") != "":
		if a.TLS, err = tlsfiles.Client(q.Get("ca")); err == nil {
			err = tlsfiles.WithCertificate(a.TLS, q.Get("cert"), q.Get("key"))
		}
		if err != nil {
			return a, err
		}
	case use != "" && use != "false":
		return a, fmt.Errorf("invalid address parameter tls=%s; it must be true or false", use)
	}
	if u.Scheme == "kafka" {
		a.SASL, err = saslMechanism(q.Get("sasl"), a.User, a.Password)
	}
	return a, err
}

// saslMechanism returns nil for an address without credentials. A password without a user is a
// Logbook cluster's token.
func saslMechanism(name, user, password string) (sasl.Mechanism, error) {
	if name+user+password == "" {
		return nil, nil
	}

	var mechanism sasl.Mechanism
	switch login := cmp.Or(user, "token"); name {
	case "plain", "":
		mechanism = plain.Auth{User: login, Pass: password}.AsMechanism()
	case "scram-sha-256":
		mechanism = scram.Auth{User: login, Pass: password}.AsSha256Mechanism()
	case "scram-sha-512":
		mechanism = scram.Auth{User: login, Pass: password}.AsSha512Mechanism()
	default:
		return nil, fmt.Errorf("invalid address parameter sasl=%s; it must be plain, scram-sha-256 or scram-sha-512", name)
	}

	if password == "" {
		return nil, &NoPasswordError{User: cmp.Or(user, "token")}
	}
	return mechanism, nil
}
