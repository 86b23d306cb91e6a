package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// credentialFlags are the authentication and TLS flags.
var credentialFlags = []string{"user", "token", "tls", "tls-ca", "tls-cert", "tls-key"}

// Conflicts that several commands share.
var (
	credentialsInAddress = flagRule{
		others: credentialFlags,
		why:    "put it in the address, as in logbook://USER:TOKEN@HOST:PORT?tls=true&ca=FILE",
	}
	startsOwnBrokers = flagRule{
		others: []string{"broker", "user", "json", "timeout", "tls", "tls-ca", "tls-cert", "tls-key"},
		why:    "it starts its own local brokers",
	}
)

// checkFlags rejects flags that the command would otherwise ignore.
func checkFlags(cmd *cobra.Command) error {
	given := func(flag string) bool { return isFlagGiven(cmd, flag) }
	if err := checkEmpty(cmd); err != nil {
		return err
	}
	for _, p := range rulesOf(cmd).conflicts {
		if !p.appliesTo(cmd) {
			continue
		}
		for _, other := range p.others {
			switch {
			case !given(other):
			case p.flag == "":
				return usageError{fmt.Errorf("--%s does not apply to logbook %s: %s", other, subcommandPath(cmd), p.why)}
			default:
				return usageError{fmt.Errorf("--%s cannot be combined with --%s: %s", other, p.flag, p.why)}
			}
		}
	}
	for _, p := range rulesOf(cmd).requires {
		if p.appliesTo(cmd) && !slices.ContainsFunc(p.others, given) {
			return usageError{fmt.Errorf("--%s requires --%s", p.flag, p.others[0])}
		}
	}
	if tls := cmd.Flag("tls"); tls != nil && tls.Changed && tls.Value.String() == "false" {
		for _, file := range []string{"tls-ca", "tls-cert", "tls-key"} {
			if given(file) {
				return usageError{fmt.Errorf("--%s cannot be combined with --tls=false", file)}
			}
		}
	}
	return nil
}

// isFlagGiven reports whether the flag is on the command line. A boolean flag that is set to false does not count.
func isFlagGiven(cmd *cobra.Command, name string) bool {
	f := cmd.Flag(name)
	return f != nil && f.Changed && (f.Value.Type() != "bool" || f.Value.String() == "true")
}
