package takeover

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"

	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/server"
	"logbook/internal/shell"
)

// Properties is a parsed Kafka server.properties file.
type Properties struct {
	file   string
	values map[string]string
}

// ReadProperties parses a server.properties file with the same rules as Kafka.
func ReadProperties(file string) (Properties, error) {
	values, err := kafkadir.Properties(file)
	if err != nil {
		return Properties{}, err
	}
	for name, v := range values {
		if values["config.providers"] != "" && strings.Contains(v, "${") {
			return Properties{}, fmt.Errorf("%s: %s refers to a config provider, which Logbook does not support; write the value into the file", file, name)
		}
	}
	return Properties{file, values}, nil
}

// list returns the trimmed elements of a comma-separated setting.
func (p Properties) list(name string) (out []string) {
	for v := range strings.SplitSeq(p.values[name], ",") {
		if v = strings.TrimSpace(v); v != "" {
			out = append(out, v)
		}
	}
	return out
}

// Directory returns Kafka's log directory. There must be exactly one.
func (p Properties) Directory() (string, error) {
	dirs := p.list("log.dirs")
	if len(dirs) == 0 {
		dirs = p.list("log.dir")
	}
	if len(dirs) == 0 {
		dirs = []string{"/tmp/kafka-logs"} // Kafka's default
		if !kafkadir.Is(dirs[0]) {
			return "", fmt.Errorf("%s: log.dirs is not set, and Kafka's default directory %s has no data; set log.dirs", p.file, dirs[0])
		}
	}
	if len(dirs) > 1 {
		return "", fmt.Errorf("%s: log.dirs names %d directories, but Logbook can serve only one; copy their topics with `logbook import kafka %s TARGET`",
			p.file, len(dirs), shell.Quote(strings.Join(dirs, ",")))
	}
	dir := filepath.Clean(dirs[0])

	// Java reads a properties file as Latin-1, so Kafka may have created a directory with that name.
	if other, err := charmap.ISO8859_1.NewDecoder().String(dir); err == nil && kafkadir.Is(other) {
		dir = other
	}
	return dir, nil
}

// Apply copies Kafka's properties into s, except for settings that the user set with a flag or environment variable
// (see isFlagSet). It returns an error if Logbook would be less secure than the file requires.
func (p Properties) Apply(s *server.Settings, isFlagSet func(flag string) bool, logger *slog.Logger) error {
	listeners, err := p.listeners()
	if err != nil {
		return err
	}
	served := listeners[0]
	if err := p.checkSecurity(listeners, *s, logger); err != nil {
		return err
	}
	if len(listeners) > 1 {
		logger.Warn("only the first client listener is served; use --kafka-external-port to add a second", "listener", served.name, "not served", listeners[1].name)
	}
	if !isFlagSet("kafka-port") {
		s.KafkaPort = served.port
		if !isFlagSet("kafka-advertise") {
			s.KafkaAdvertise = served.advertised
		}
		// Bind to the listener's host if it has one. Otherwise keep Logbook's default of 127.0.0.1, although Kafka would
		// bind to all interfaces.
		if served.host != "" && !isFlagSet("host") {
			s.Host = served.host
		}
	}
	if v := p.values["num.partitions"]; v != "" && !isFlagSet("partitions") {
		if s.Partitions, err = strconv.Atoi(v); err != nil || s.Partitions < 1 {
			return fmt.Errorf("%s: num.partitions must be a positive integer, not %q", p.file, v)
		}
	}
	if v := strings.ToLower(p.values["auto.create.topics.enable"]); v != "" && !isFlagSet("auto-create") {
		s.AutoCreate = v == "true"
		if v != "true" && v != "false" {
			return fmt.Errorf("%s: auto.create.topics.enable must be true or false, not %q", p.file, v)
		}
	}
	if s.TopicDefaults, err = topicDefaults(p.values); err != nil {
		return fmt.Errorf("%s: %w", p.file, err)
	}
	if names := ignoredDefaults(p.values); len(names) > 0 {
		logger.Warn("Kafka's defaults for fsync and replication are not imported; to get them, use logbook topic alter --set",
			"not taken", strings.Join(names, " "))
	}
	return nil
}

// RetentionInterval returns how often Kafka applied its retention, or 0 if the file does not say.
func (p Properties) RetentionInterval() time.Duration {
	ms, _ := strconv.ParseUint(strings.TrimSpace(p.values["log.retention.check.interval.ms"]), 10, 32)
	return time.Duration(ms) * time.Millisecond
}

// CheckNode checks that the node ID in server.properties matches the one in the data directory's meta.properties.
func (p Properties) CheckNode(d *kafkadir.Directory) error {
	for _, name := range []string{"node.id", "broker.id"} {
		if v := p.values[name]; v != "" && v != "-1" && d.Node > 0 && v != strconv.Itoa(d.Node) {
			return fmt.Errorf("%s: %s is %s, but %s belongs to broker %d (meta.properties); correct the broker ID or log.dirs", p.file, name, v, d.Path, d.Node)
		}
	}
	return nil
}

// listener is a Kafka client listener.
type listener struct {
	name, protocol string
	host           string
	port           int
	advertised     string // host:port
}

// listenerPattern matches Kafka's listener syntax. Brackets around an IPv6 address are optional.
var listenerPattern = regexp.MustCompile(`^(.*)://\[?([0-9a-zA-Z\-%._:]*)\]?:(-?[0-9]+)$`)

// listeners returns the client listeners, of which there must be at least one. Listener names are case-insensitive.
func (p Properties) listeners() (out []listener, err error) {
	if len(p.list("listeners")) == 0 { // no listeners are configured, so use Kafka's default
		return []listener{{name: "PLAINTEXT", protocol: p.protocol("PLAINTEXT"), port: 9092}}, nil
	}
	var internal []string
	for _, name := range p.list("controller.listener.names") {
		internal = append(internal, strings.ToUpper(name))
	}
	for _, l := range p.list("listeners") {
		m := listenerPattern.FindStringSubmatch(l)
		if m == nil {
			return nil, fmt.Errorf("%s: invalid listener %q; expected NAME://HOST:PORT", p.file, l)
		}
		k := listener{name: strings.ToUpper(m[1]), host: m[2]}
		if slices.Contains(internal, k.name) {
			continue
		}
		if k.port, err = strconv.Atoi(m[3]); err != nil || k.port < 0 || k.port > 65535 {
			return nil, fmt.Errorf("%s: invalid listener %q: the port must be from 0 to 65535", p.file, l)
		}
		k.protocol = p.protocol(k.name)
		for _, a := range p.list("advertised.listeners") {
			if m := listenerPattern.FindStringSubmatch(a); m != nil && strings.EqualFold(m[1], k.name) {
				if net.ParseIP(m[2]).IsUnspecified() {
					return nil, fmt.Errorf("%s: advertised.listeners has the wildcard address %q; use an address that clients can reach", p.file, a)
				}
				k.advertised = net.JoinHostPort(m[2], m[3])
			}
		}
		out = append(out, k)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("%s: the listeners setting has only controller listeners; add a client listener", p.file)
	}
	return out, nil
}

// protocol returns a listener's security protocol: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
func (p Properties) protocol(listener string) string {
	for _, pair := range p.list("listener.security.protocol.map") {
		if name, protocol, ok := strings.Cut(pair, ":"); ok && strings.EqualFold(strings.TrimSpace(name), listener) {
			return strings.ToUpper(strings.TrimSpace(protocol))
		}
	}
	return listener
}

// checkSecurity returns an error if s lacks the TLS, authentication or authorization that the file requires.
func (p Properties) checkSecurity(listeners []listener, s server.Settings, logger *slog.Logger) error {
	var missing []error
	lacks := func(what, settings string) {
		missing = append(missing, fmt.Errorf("  %s, so start Logbook with %s", what, settings))
	}
	between := strings.ToUpper(p.values["inter.broker.listener.name"])
	asksLogin := false
	for i, l := range listeners {
		// A single broker does not use the inter-broker listener, so skip its checks. The first listener is always checked,
		// because Logbook serves clients on it.
		if i > 0 && l.name == between {
			continue
		}
		what := "the listener " + l.name
		if l.protocol != l.name {
			what += ", which is " + l.protocol + ","
		}
		sasl, encrypted := strings.HasPrefix(l.protocol, "SASL_"), strings.HasSuffix(l.protocol, "SSL")
		if !sasl && !encrypted && l.protocol != "PLAINTEXT" {
			return fmt.Errorf("%s: %s has no security protocol; add an entry such as %s:PLAINTEXT to listener.security.protocol.map", p.file, what, l.name)
		}
		external := i > 0 && s.KafkaExternalPort >= 0
		if encrypted && (s.TLSCert == "" || s.TLSExternalOnly && !external) {
			lacks(what+" requires TLS", "--tls-cert and --tls-key (LOGBOOK_TLS_CERT, LOGBOOK_TLS_KEY), without --tls-external-only")
		}
		if sasl && !s.Authenticate && s.Token == "" && (!external || !s.ExternalAuthenticate) {
			lacks(what+" requires SASL", "--authenticate true (LOGBOOK_AUTHENTICATE), or --token (LOGBOOK_TOKEN)")
		}
		asksLogin = asksLogin || sasl
		if p.clientAuth(l) == "required" && s.TLSClientCA == "" {
			lacks(what+" requires client certificates (ssl.client.auth)", "--tls-client-ca (LOGBOOK_TLS_CLIENT_CA)")
		}
		if sasl && encrypted && p.values["ssl.client.auth"] == "required" && p.clientAuth(l) == "" && s.TLSClientCA == "" {
			logger.Warn("ssl.client.auth does not apply to SASL listeners, as in Kafka; use --tls-client-ca to require client certificates", "listener", l.name)
		}
	}
	if class := p.values["authorizer.class.name"]; class != "" {
		if len(s.SuperUsers) == 0 {
			lacks("authorizer.class.name enables ACLs", "--super-users NAME,… (LOGBOOK_SUPER_USERS); all other users then need ACLs")
		}
		asksLogin = true
	}
	if len(missing) > 0 {
		return fmt.Errorf("%s enables security features that Logbook is not configured for:\n%w\nTo run without them, "+
			"remove these settings from a copy of the file", p.file, errors.Join(missing...))
	}
	if asksLogin {
		logger.Warn("Kafka's users and ACLs are not imported; create them with logbook user and logbook access")
	}
	return nil
}

// clientAuth returns a listener's ssl.client.auth. For SASL_SSL, only the listener-prefixed setting applies.
func (p Properties) clientAuth(l listener) string {
	if !strings.HasSuffix(l.protocol, "SSL") {
		return ""
	}
	if v := p.values["listener.name."+strings.ToLower(l.name)+".ssl.client.auth"]; v != "" || l.protocol == "SASL_SSL" {
		return strings.ToLower(v)
	}
	return strings.ToLower(p.values["ssl.client.auth"])
}
