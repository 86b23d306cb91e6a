package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var printedLine = regexp.MustCompile(`(?m)(?:run: |^    )(logbook .*)$`)

// runPrintedCommands runs the commands of an error message in a shell, in which LOGBOOK_BROKERS is
// the given address.
func runPrintedCommands(t *testing.T, message, brokers string) {
	t.Helper()
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("sh is not installed")
	}

	matches := printedLine.FindAllStringSubmatch(message, -1)
	require.NotEmpty(t, matches, "no command in: %s", message)
	for _, m := range matches {
		shell := exec.CommandContext(t.Context(), "sh", "-c", m[1])
		shell.Env = append(os.Environ(), "LOGBOOK_BROKERS="+brokers,
			"PATH="+filepath.Dir(logbookBinary)+":"+os.Getenv("PATH"))

		out, err := shell.CombinedOutput()
		require.NoError(t, err, "%s\n%s", m[1], out)
	}
}

func TestPrintedCommandRepeatsTheConnection(t *testing.T) {
	for _, c := range []struct {
		environment, flags, want string
		needsSecret              bool
	}{
		{},
		{environment: "h:1", want: "-b h:1"},
		{environment: "h:1", flags: "-b " + defaultBroker, want: "-b " + defaultBroker},
		{environment: defaultBroker, want: "-b " + defaultBroker},
		{environment: "kafka://u:secret@h:1", want: "-b kafka://u@h:1", needsSecret: true},
		{flags: "-b kafka://u@h:1?tls=true", want: "-b 'kafka://u@h:1?tls=true'"},
		{flags: "-b kafka://u:se:cr@et@h:1", want: "-b kafka://u@h:1", needsSecret: true},
		{flags: "--user u --token secret", want: "--user u", needsSecret: true},
		{flags: "--profile ~/p --tls-ca ca.pem", want: "--profile '~/p' --tls-ca ca.pem"},
		{flags: "--tls=false", want: "--tls=false"},
	} {
		t.Setenv("LOGBOOK_BROKERS", c.environment)
		o, cmd := parseGlobalFlags(t, strings.Fields(c.flags)...)

		want := strings.TrimSpace("logbook group list " + c.want)
		assert.Equal(t, want, o.printedCommand(cmd, "group list", nil), "%+v", c)
		assert.Equal(t, c.needsSecret, strings.Contains(o.runPrompt(cmd), "LOGBOOK_TOKEN"), "%+v", c)
	}
}

func TestPrintedCommandRepeatsTheEnvironment(t *testing.T) {
	for variable, want := range map[string]string{
		"LOGBOOK_USER": "--user x", "LOGBOOK_PROFILE": "--profile x", "LOGBOOK_TLS_CA": "--tls-ca x",
		"LOGBOOK_TLS_CERT": "--tls-cert x", "LOGBOOK_TOKEN": "",
	} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv("LOGBOOK_BROKERS", "")
			t.Setenv(variable, "x")
			o, cmd := parseGlobalFlags(t)
			assert.Equal(t, strings.TrimSpace("logbook group list "+want), o.printedCommand(cmd, "group list", nil))
		})
	}
}

func parseGlobalFlags(t *testing.T, args ...string) (*globalFlags, *cobra.Command) {
	o, cmd := &globalFlags{}, &cobra.Command{}
	o.register(cmd)
	cmd.SetContext(t.Context())
	require.NoError(t, cmd.ParseFlags(args))
	return o, cmd
}
