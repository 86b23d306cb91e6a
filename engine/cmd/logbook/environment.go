package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"logbook/engine/internal/clients/envfile"
	"logbook/engine/server"
	"logbook/internal/spelling"
)

// clientVariables are the environment variables that the CLI reads in addition to the broker settings.
var clientVariables = []string{"LOGBOOK_BROKERS", "LOGBOOK_USER", "LOGBOOK_PROFILE"}

// toolVariables are set by the project's tests, scripts and notebooks, so the CLI must tolerate them. New ones should
// start with LOGBOOK_TEST_.
var toolVariables = []string{
	"LOGBOOK_BENCHMARK", "LOGBOOK_BENCHMARK_DATA", "LOGBOOK_BINARY", "LOGBOOK_CELL", "LOGBOOK_CRASH", "LOGBOOK_GO", "LOGBOOK_LAB", "LOGBOOK_PLAYGROUND",
	"LOGBOOK_UPDATE",
}

// fileVariables are the settings whose values are paths.
var fileVariables = []string{"LOGBOOK_DATA", "LOGBOOK_TLS_CA", "LOGBOOK_TLS_CERT", "LOGBOOK_TLS_CLIENT_CA", "LOGBOOK_TLS_KEY"}

// securitySettings are the settings, other than secrets, that restrict access to a broker.
var securitySettings = []string{"LOGBOOK_AUTHENTICATE", "LOGBOOK_EXTERNAL_AUTHENTICATE", "LOGBOOK_SUPER_USERS", "LOGBOOK_TLS_CERT", "LOGBOOK_TLS_CLIENT_CA"}

// settingNames returns the names of all user-facing environment variables.
func settingNames() []string {
	out := slices.Clone(clientVariables)
	for _, v := range server.Variables() {
		out = append(out, v.Name)
	}
	return out
}

func isKnownVariable(name string) bool {
	return slices.Contains(settingNames(), name) || slices.Contains(toolVariables, name) || strings.HasPrefix(name, "LOGBOOK_TEST_")
}

// isSecret reports whether the variable holds a secret, which must never be printed.
func isSecret(name string) bool { return strings.HasSuffix(name, "TOKEN") }

// kubernetesNames matches the service discovery variables that Kubernetes injects for a Service named logbook or
// logbook-*.
var kubernetesNames = regexp.MustCompile(`^LOGBOOK_([A-Z0-9_]+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)

// isServiceLink reports whether Kubernetes or Docker injected the variable for service discovery. They may inject
// LOGBOOK_PORT, which is also a Logbook setting; the injected one has a value of the form tcp://HOST:PORT.
func isServiceLink(name, value string) bool {
	kind, _, address := strings.Cut(value, "://")
	if strings.HasPrefix(name, "LOGBOOK_ENV_") || name == "LOGBOOK_NAME" && strings.HasPrefix(value, "/") {
		return true // "docker run --link logbook" injects these variables
	}
	return kubernetesNames.MatchString(name) || strings.HasSuffix(name, "_PORT") && address && slices.Contains([]string{"tcp", "udp", "sctp"}, kind)
}

// unknownVariable returns an error that suggests the closest setting name.
func unknownVariable(name string) error {
	names, typed, prefix := settingNames(), strings.ToUpper(name), ""
	if hasPrefixFold(name, "LOGBOOK_") { // compare without the common prefix
		prefix, typed = "LOGBOOK_", typed[len("LOGBOOK_"):]
		for i, n := range names {
			names[i] = n[len(prefix):]
		}
	}
	if near := closestName(typed, names); near != "" {
		near = prefix + near
		return fmt.Errorf("unknown setting %s; did you mean %s?", name, near)
	}
	return fmt.Errorf("unknown setting %s; see logbook serve --help", name)
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// readEnvironment validates the LOGBOOK_* variables, and must run before anything reads them. It rejects unknown names
// and trims whitespace and quotes from values. If a secret has surrounding whitespace or quotes, it only prints a
// warning.
func readEnvironment(warnings io.Writer) error {
	var unknown []error
	for _, v := range os.Environ() {
		name, value, _ := strings.Cut(v, "=")
		switch {
		case !isKnownVariable(name):
			// Variable names are case-insensitive on Windows.
			if runtime.GOOS == "windows" && isKnownVariable(strings.ToUpper(name)) || isServiceLink(name, value) && strings.HasPrefix(name, "LOGBOOK_") {
				continue
			}
			if hasPrefixFold(name, "LOGBOOK_") || isMisspelledSetting(name) {
				unknown = append(unknown, fmt.Errorf("invalid environment variable: %w", unknownVariable(name)))
			}
		case isServiceLink(name, value):
			os.Unsetenv(name)
		case isSecret(name):
			if c := strings.Trim(value, "\"'"); value != "" && (envfile.TrimBlanks(value) != value || len(c)+2 == len(value) && value[0] == value[len(value)-1]) {
				fmt.Fprintf(warnings, "logbook: %s has surrounding whitespace or quotes, which are treated as part of the secret\n", name)
			}
		default:
			clean := envfile.TrimBlanks(value)
			if n := len(clean); n > 1 && clean[0] == clean[n-1] && (clean[0] == '"' || clean[0] == '\'') {
				// Remove the quotes around the value, because "docker run --env-file" passes them through.
				clean = envfile.TrimBlanks(clean[1 : n-1])
			}
			if clean != value {
				os.Setenv(name, clean)
			}
		}
	}
	if len(unknown) > 0 {
		return usageError{errors.Join(unknown...)}
	}
	return nil
}

// isMisspelledSetting reports whether name is within two edits of a setting, such as LOGBOK_TOKEN.
func isMisspelledSetting(name string) bool {
	return len(name) > 10 && (name[0] == 'L' || name[0] == 'l') && slices.ContainsFunc(settingNames(), func(s string) bool {
		return spelling.Distance(strings.ToUpper(name), s) <= 2
	})
}
