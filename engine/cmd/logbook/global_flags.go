package main

import (
	"os"
	"time"

	"github.com/spf13/cobra"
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

// timeoutOr returns --timeout if it was given, and otherwise the command's own default.
func (o *globalFlags) timeoutOr(cmd *cobra.Command, ownDefault time.Duration) time.Duration {
	if isFlagGiven(cmd, "timeout") {
		return o.timeout
	}
	return ownDefault
}
