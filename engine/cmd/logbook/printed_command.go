package main

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"logbook/internal/shell"
)

// printedCommand returns a command line that the user can paste into a shell, and that reaches the
// same log as cmd did. The command is a subcommand's path, such as "group reset".
//
// It leaves out passwords and tokens; see runPrompt.
func (o *globalFlags) printedCommand(cmd *cobra.Command, command string, args []string, flags ...string) string {
	flags = slices.Concat(flags, o.connectionFlags(cmd))

	words := slices.Concat(args, flags)
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		words = slices.Concat(flags, []string{"--"}, args)
	}

	var line strings.Builder
	line.WriteString("logbook " + command)
	for _, word := range words {
		line.WriteString(" " + shell.Quote(word))
	}
	return line.String()
}

// connectionFlags returns the flags with which cmd chose its log and its user.
func (o *globalFlags) connectionFlags(cmd *cobra.Command) (flags []string) {
	// Values from the environment are repeated too, since they may have been set for one command.
	if cmd.Flag("broker").Changed || os.Getenv("LOGBOOK_BROKERS") != "" {
		flags = append(flags, "-b", o.addressWithoutPassword())
	}

	if profile := cmp.Or(o.profile, os.Getenv("LOGBOOK_PROFILE")); profile != "" {
		flags = append(flags, "--profile", profile)
	}
	for _, name := range []string{"user", "tls-ca", "tls-cert", "tls-key"} {
		if f := cmd.Flag(name); f.Changed || f.Value.String() != "" {
			flags = append(flags, "--"+name, f.Value.String())
		}
	}
	if f := cmd.Flag("tls"); f.Changed {
		flags = append(flags, "--tls="+f.Value.String())
	}
	return flags
}

// kafkaPassword matches the start of an address such as kafka://user:password@host.
var kafkaPassword = regexp.MustCompile(`(?i)^(\s*kafka://[^:?]*):[^?]*@`)

func (o *globalFlags) addressWithoutPassword() string {
	return kafkaPassword.ReplaceAllString(o.brokers, "${1}@")
}

// runPrompt introduces a printedCommand, and asks for the secret that it lacks.
func (o *globalFlags) runPrompt(cmd *cobra.Command) string {
	if o.addressWithoutPassword() != o.brokers || cmd.Flag("token").Changed {
		return "put your password or token in LOGBOOK_TOKEN, and run:"
	}
	return "run:"
}
