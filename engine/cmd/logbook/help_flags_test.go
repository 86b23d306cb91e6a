package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHelpShowsBooleanFlagsPlainly(t *testing.T) {
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		var out strings.Builder
		args := append(strings.Fields(cmd.CommandPath())[1:], "--help")
		require.NoError(t, execute(t.Context(), rootCommand(), args, &out).err)
		assert.NotRegexp(t, `true\|false\]|default false`, out.String(), cmd.CommandPath())
		if cmd.Runnable() {
			assert.Regexp(t, `-h, --help +help for`, out.String(), cmd.CommandPath())
		}

		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() {
				check(sub)
			}
		}
	}
	check(rootCommand())
}
