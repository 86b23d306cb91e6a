package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func findCommand(t *testing.T, path string) *cobra.Command {
	cmd, rest, err := rootCommand().Find(strings.Fields(path))
	require.NoError(t, err, path)
	require.Empty(t, rest, path)
	return cmd
}

// sampleFlag returns the flag as a command-line argument with a valid value.
func sampleFlag(cmd *cobra.Command, flag string) string {
	switch f := cmd.Flag(flag); f.Value.Type() {
	case "bool":
		return "--" + flag
	case "duration":
		return "--" + flag + "=1s"
	case "string", "stringArray", "stringSlice":
		if f.DefValue != "" && f.DefValue != "[]" {
			return "--" + flag + "=" + f.DefValue
		}
		return "--" + flag + "=latest"
	}
	return "--" + flag + "=1"
}

// Every pair of conflicting flags is rejected, while the first flag of the pair is accepted on its own.
func TestFlagConflicts(t *testing.T) {
	refused := func(path string, flags ...string) error {
		cmd := findCommand(t, path)
		var typed []string
		for _, f := range flags {
			require.NotNil(t, cmd.Flag(f), "%s has no --%s", path, f)
			typed = append(typed, sampleFlag(cmd, f))
		}
		require.NoError(t, cmd.ParseFlags(typed), "%s %v", path, typed)
		return checkFlags(cmd)
	}
	for _, cmd := range commandTree(rootCommand()) {
		path := subcommandPath(cmd)
		for _, p := range rulesOf(cmd).conflicts {
			for _, other := range p.others {
				if p.flag == "" {
					assert.ErrorContains(t, refused(path, other), "--"+other, path)
					continue
				}
				assert.NoError(t, refused(path, p.flag), path)
				assert.ErrorContains(t, refused(path, p.flag, other), "--"+other, "%s --%s", path, p.flag)
			}
		}
		for _, p := range rulesOf(cmd).requires {
			assert.ErrorContains(t, refused(path, p.flag), "--"+p.flag, path)
			assert.NoError(t, refused(path, p.flag, p.others[0]), path)
		}
	}

	consume := findCommand(t, "consume")
	require.NoError(t, consume.ParseFlags([]string{"--json=false", "--format=%s"}))
	assert.NoError(t, checkFlags(consume), "a false boolean flag does not conflict")
}
