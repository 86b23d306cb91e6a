package main

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/tlsfiles"
	"logbook/engine/opener"
	"logbook/engine/wire"
)

// globalFlags are the flags that every command has.
type globalFlags struct {
	brokers string
	user    string
	token   string
	profile string // never read: findProfile takes --profile from os.Args before the flags are parsed
	tls     bool
	ca      string
	cert    string
	key     string
	json    bool
	timeout time.Duration

	deleting bool // the running command can delete something, so its errors suggest no other name
}

const defaultBroker = "127.0.0.1:9400"

func (o *globalFlags) register(cmd *cobra.Command) {
	f := cmd.PersistentFlags()
	f.StringVarP(&o.brokers, "broker", "b", envOr("LOGBOOK_BROKERS", defaultBroker),
		"host:port,… of Logbook brokers, kafka://host:port, or ./directory (LOGBOOK_BROKERS)")
	f.StringVar(&o.token, "token", os.Getenv("LOGBOOK_TOKEN"), "cluster token, or the password of --user (LOGBOOK_TOKEN)")
	f.StringVar(&o.user, "user", os.Getenv("LOGBOOK_USER"), "user name; pass the password with --token (LOGBOOK_USER)")
	f.BoolVar(&o.tls, "tls", os.Getenv("LOGBOOK_TLS_CA") != "", "connect with TLS")
	f.StringVar(&o.ca, "tls-ca", os.Getenv("LOGBOOK_TLS_CA"), "PEM file of trusted CA certificates (LOGBOOK_TLS_CA)")
	f.StringVar(&o.cert, "tls-cert", os.Getenv("LOGBOOK_TLS_CERT"), "PEM certificate of this client or, with serve, this broker (LOGBOOK_TLS_CERT)")
	f.StringVar(&o.key, "tls-key", os.Getenv("LOGBOOK_TLS_KEY"), "PEM private key for --tls-cert (LOGBOOK_TLS_KEY)")
	f.StringVar(&o.profile, "profile", "", "file of LOGBOOK_* variables: a path, or NAME for logbook/NAME.env in your config directory (LOGBOOK_PROFILE)")
	f.BoolVar(&o.json, "json", false, "print JSON, one document per line")
	durationVar(f, &o.timeout, "timeout", 10*time.Second, "request timeout, including retries")
	f.Lookup("token").DefValue = "" // keep the secret out of --help
}

// inferTLS enables TLS if a TLS file flag was given and --tls was not.
func (o *globalFlags) inferTLS(cmd *cobra.Command) {
	for _, name := range []string{"tls-ca", "tls-cert", "tls-key"} {
		if cmd.Flag(name).Changed && !cmd.Flag("tls").Changed {
			o.tls = true
		}
	}
}

func envOr(name, fallback string) string {
	if v := os.Getenv(name); v != "" {
		return v
	}
	return fallback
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

// print writes v as JSON if --json is set. Otherwise the callback writes plain text, whose tab-separated columns are
// aligned.
func (o *globalFlags) print(w io.Writer, v any, text func(w io.Writer)) error {
	if o.json {
		return json.NewEncoder(w).Encode(v)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	text(escapingWriter{t})
	return t.Flush()
}

// escapingWriter writes control characters as \xNN, so that client-chosen names cannot inject terminal escape
// sequences.
type escapingWriter struct{ io.Writer }

func (v escapingWriter) Write(text []byte) (int, error) {
	needsEscape := func(r rune) bool { return unicode.IsControl(r) && r != '\t' && r != '\n' }
	if !bytes.ContainsFunc(text, needsEscape) {
		return v.Writer.Write(text)
	}
	var out []byte
	for _, r := range string(text) {
		if needsEscape(r) {
			out = fmt.Appendf(out, "\\x%02x", r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	_, err := v.Writer.Write(out)
	return len(text), err
}

// splitPartitionArg splits a single argument such as flights/0 or flights:0 into topic and partition.
func splitPartitionArg(a []string) []string {
	if len(a) == 1 {
		if at := strings.LastIndexAny(a[0], "/:"); at > 0 {
			return []string{a[0][:at], a[0][at+1:]}
		}
	}
	return a
}

func parsePartition(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 {
		return 0, usageError{fmt.Errorf("invalid partition %q: it must be a number, 0 or greater", s)}
	}
	return n, nil
}

// newProgressBar returns a progress bar that is drawn only if w is a terminal. A total of -1 means unknown.
func newProgressBar(w io.Writer, total int64, what string) *progressbar.ProgressBar {
	if !isTerminal(w) {
		w = io.Discard
	}
	// Disable the progress bar's spinner, because the library's spinner goroutine has a data race.
	bar := progressbar.NewOptions64(total, progressbar.OptionSetWriter(w), progressbar.OptionSetDescription(what),
		progressbar.OptionSetSpinnerChangeInterval(0), progressbar.OptionShowCount(), progressbar.OptionShowIts(),
		progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	_ = bar.RenderBlank()
	return bar
}

// noteOverBar prints a note in place of the progress bar, if w shows one.
func noteOverBar(w io.Writer, note string) {
	erase := ""
	if isTerminal(w) {
		erase = "\r\x1b[K"
	}
	fmt.Fprintln(w, erase+"note:", note)
}

// pluralize formats a count with its noun: 1 record, 2 records.
func pluralize(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// timeoutOr returns --timeout if it was given, and otherwise the command's own default.
func (o *globalFlags) timeoutOr(cmd *cobra.Command, ownDefault time.Duration) time.Duration {
	if isFlagGiven(cmd, "timeout") {
		return o.timeout
	}
	return ownDefault
}

// dialer connects to one broker, without a client's discovery and retries.
func (o *globalFlags) dialer() (d wire.Dialer, err error) {
	d.Hello = wire.Hello{Client: "logbook command", User: normalizeUser(o.user), Token: o.token}
	if o.tls {
		d.TLS, err = o.clientTLS()
	}
	return d, err
}
