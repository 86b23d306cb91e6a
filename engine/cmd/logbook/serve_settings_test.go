package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
)

func TestBooleanSettingsWithAndWithoutValue(t *testing.T) {
	for _, v := range server.Variables() {
		if v.Default != "true" && v.Default != "false" {
			continue
		}
		name := flagName(v.Name)
		for suffix, want := range map[string]string{"": "true", " --port 0": "true", " true": "true", " false --port 0": "false", "=false": "false"} {
			args := expandBooleanFlags(rootCommand(), strings.Fields("serve --"+name+suffix))
			cmd := findCommand(t, "serve")
			require.NoError(t, cmd.ParseFlags(args[1:]), args)
			assert.Equal(t, want, cmd.Flag(name).Value.String(), args)
			assert.Empty(t, cmd.Flags().Args(), args)
		}
	}
	b := startBroker(t, "--authenticate", "--web-read-only")
	_, stderr, _ := run(t, "", "topic", "list", "-b", b.address)
	assert.Contains(t, stderr, "unauthorized")
}

// .env.example lists every variable with its default.
func TestEnvExample(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Broker settings, with their defaults commented out. Copy this file to .env, edit it, and run\n#     logbook serve --profile ./.env\n")
	for _, v := range server.Variables() {
		b.WriteString("\n# " + v.Doc + "\n# value: " + v.Want + "\n#" + v.Name + "=" + v.Default + "\n")
	}
	const file = "../../../.env.example"
	if os.Getenv("LOGBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(b.String()), 0o644))
	}
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, b.String(), string(data), "run: LOGBOOK_UPDATE=1 go test -run TestEnvExample ./engine/cmd/logbook")
}
