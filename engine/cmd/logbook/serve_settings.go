package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"logbook/engine/schema"
	"logbook/engine/server"
)

// flagName returns the flag for an environment variable, such as broker-id for LOGBOOK_BROKER_ID.
func flagName(variable string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(variable, "LOGBOOK_")), "_", "-")
}

// expandBooleanFlags rewrites a bare boolean flag such as --web-read-only to --web-read-only=true. These flags are
// declared as strings, because a pflag boolean does not accept a separate value, as in "--web-read-only false".
func expandBooleanFlags(root *cobra.Command, args []string) []string {
	if cmd, _, err := root.Find(args); err != nil || cmd.Name() != "serve" {
		return args
	}
	args = slices.Clone(args)
	for i, arg := range args {
		isBoolean := func(v server.Variable) bool {
			return arg == "--"+flagName(v.Name) && strings.HasPrefix(v.Want, "true or false")
		}
		if (i+1 == len(args) || strings.HasPrefix(args[i+1], "-")) && slices.ContainsFunc(server.Variables(), isBoolean) {
			args[i] += "=true"
		}
	}
	return args
}

// loadSettings reads the broker settings from flags, falling back to the environment.
func loadSettings(flags *pflag.FlagSet) (server.Settings, error) {
	var problems []error
	s, err := server.LoadSettings(func(variable string) (string, bool) {
		value, ok := os.LookupEnv(variable)
		if f := flags.Lookup(flagName(variable)); f != nil && f.Changed {
			value, ok = f.Value.String(), true
		}
		if ok && value == "" && isSecret(variable) {
			problems = append(problems, fmt.Errorf("%s is empty, which would disable authentication; give it a value or unset it", variable))
		}
		if slices.Contains(fileVariables, variable) {
			path, err := expandHome(value)
			if err != nil {
				problems = append(problems, fmt.Errorf("invalid value for %s: %w", variable, err))
			}
			value = path
		}
		return value, ok
	})
	if s.SchemaRegistry != "" {
		if _, err := schema.OpenRegistry(s.SchemaRegistry); err != nil {
			problems = append(problems, fmt.Errorf("LOGBOOK_SCHEMA_REGISTRY: %w", err))
		}
	}
	return s, errors.Join(append(problems, err)...)
}
