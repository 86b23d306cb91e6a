package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// runWithEnv runs the CLI with the given variables in place of any inherited LOGBOOK_* variables.
func runWithEnv(t *testing.T, variables []string, args ...string) (output string, code int) {
	cmd := exec.CommandContext(t.Context(), logbookBinary, args...)
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "LOGBOOK_") {
			cmd.Env = append(cmd.Env, v)
		}
	}
	cmd.Env = append(cmd.Env, variables...)
	cmd.Dir = t.TempDir()
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// The broker rejects invalid LOGBOOK_* variables at startup. With valid ones it starts, and --lifetime stops it right
// away.
func TestEnvironmentValidation(t *testing.T) {
	t.Parallel()
	const token = "LOGBOOK_TOKEN=0123456789abcdefghij"
	for _, c := range []struct {
		variable, want string // want is the expected error text, or "" if the variable is accepted
	}{
		{"LOGBOOK_TOKN=0123456789abcdefghij", "unknown setting LOGBOOK_TOKN; did you mean LOGBOOK_TOKEN?"},
		{"LOGBOOK_AUTHENTICAT=true", "did you mean LOGBOOK_AUTHENTICATE?"},
		{"LOGBOOK_SUPERUSERS=admin", "did you mean LOGBOOK_SUPER_USERS?"},
		{"LOGBOOK_DATA_DIR=/x", "did you mean LOGBOOK_DATA?"},
		{"logbook_token=0123456789abcdefghij", "did you mean LOGBOOK_TOKEN?"},
		{"LOGBOK_TOKEN=0123456789abcdefghij", "did you mean LOGBOOK_TOKEN?"},
		{"LOGBOOK_QQQ=1", "logbook serve --help"},
		{"LOGBOOK_TOKEN=", "LOGBOOK_TOKEN is empty"},
		{"LOGBOOK_PEER_TOKEN=", "LOGBOOK_PEER_TOKEN is empty"},
		{"LOGBOOK_SUPER_USERS=", "level=WARN"},
		{`LOGBOOK_TOKEN="0123456789abcdefghij"`, "part of the secret"},
		{"LOGBOOK_TOKEN=changeme-changeme", "looks like a placeholder"},
		{"LOGBOOK_PEER_TOKEN=replace-with-a-secret", "looks like a placeholder"},
		{"LOGBOOK_TOKEN=exchange-me-0123456", ""},
		{token + "\n", "part of the secret"},
		{token, ""},
		{`LOGBOOK_ACKS="all" `, ""},
		{"LOGBOOK_AUTHENTICATE=True", ""},
		{"LOGBOOK_BROKERS=b:9400", ""},
		// Variables that Kubernetes injects for a Service named logbook or logbook-kafka.
		{"LOGBOOK_SERVICE_HOST=10.0.0.1", ""},
		{"LOGBOOK_SERVICE_PORT=9400", ""},
		{"LOGBOOK_SERVICE_PORT_KAFKA=9092", ""},
		{"LOGBOOK_PORT=tcp://10.0.0.1:9400", ""},
		{"LOGBOOK_KAFKA_PORT=tcp://10.0.0.1:9092", ""},
		{"LOGBOOK_PORT_9092_TCP=tcp://10.0.0.1:9092", ""},
		{"LOGBOOK_PORT_9092_TCP_ADDR=10.0.0.1", ""},
		{"LOGBOOK_NAME=/web/logbook", ""},
		{"LOGBOOK_ENV_PATH=/bin", ""},
		{"LOGBOOK_KAFKA_PORT_9092_TCP_PROTO=tcp", ""},
	} {
		output, code := runWithEnv(t, []string{c.variable}, "serve", "--port", "0", "--broker-port", "0", "--kafka-port", "off", "--lifetime", "1ms")
		if c.want == "" {
			assert.Zero(t, code, "%s: %s", c.variable, output)
			assert.NotContains(t, output, "WARN", c.variable)
			assert.Contains(t, output, "broker is serving", c.variable)
			continue
		}
		assert.Contains(t, output, c.want, c.variable)
		assert.Equal(t, strings.Contains(output, "broker is serving"), code == 0, "%s: %s", c.variable, output)
		if !strings.Contains(output, "part of the secret") && !strings.Contains(output, "WARN") {
			assert.Equal(t, exitUsage, code, "%s: %s", c.variable, output)
		}
	}
	output, code := runWithEnv(t, []string{"LOGBOOK_TOKN=x"}, "--version")
	assert.Zero(t, code, output)
}

func TestProfileValidation(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "p.env")
	for text, want := range map[string]string{
		"LOGBOOK_TOKN=0123456789abcdefghij":   "p.env: line 1: unknown setting LOGBOOK_TOKN; did you mean LOGBOOK_TOKEN?",
		"logbook_token=secret":                "did you mean LOGBOOK_TOKEN?",
		"\nLOGBOOK_TOKEN=":                    "line 2: LOGBOOK_TOKEN is set to an empty value",
		"LOGBOOK_TOKEN=${MY_SECRET}":          "refers to the variable MY_SECRET",
		"LOGBOOK_PORT=tcp://127.0.0.1:8000":   "must be a port number",
		"PATH=/tmp":                           "LOGBOOK_* variables only",
		`LOGBOOK_TOKEN="0123456789\nabcdefg"`: "control character",
		"LOGBOOK_PROFILE=other":               "cannot include another",
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		output, code := runWithEnv(t, nil, "serve", "--profile", file)
		assert.Equal(t, exitUsage, code, "%q: %s", text, output)
		assert.Contains(t, output, want, "%q", text)
		assert.NotContains(t, output, "secret\n", "%q", text)
	}
	a := startBroker(t, "--token", "Ab9$K7wQz2xLm0pR4tUv")
	require.NoError(t, os.WriteFile(file, []byte(utf16Text("LOGBOOK_BROKERS="+a.address+"\r\nLOGBOOK_TOKEN=\"Ab9$K7wQz2xLm0pR4tUv\"\r\n", true)), 0o600))
	output, code := runWithEnv(t, nil, "topic", "list", "--profile", file)
	assert.Zero(t, code, output)
}
