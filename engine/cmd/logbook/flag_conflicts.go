package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// flagRule names a command's flag, and the other flags that it conflicts with or requires.
type flagRule struct {
	command string // the command path, without "logbook"
	flag    string
	others  []string
	why     string
}

// flagConflicts lists the flags that cannot be combined, so that none is silently ignored. Each entry is {command,
// flag, conflicting flags, reason}. If flag is "", the command always rejects the conflicting flags.
var flagConflicts = slices.Concat([]flagRule{
	{"consume", "group", []string{"partition"}, "the group assigns the partitions"},
	{"consume", "group", []string{"until"}, "a group member commits everything it fetches; use --count to stop"},
	{"consume", "group", []string{"last"}, "a group starts at its committed offset; logbook group reset moves it"},
	{"consume", "from-group", []string{"group"}, "--group commits, and --from-group only reads"},
	{"consume", "from-group", []string{"from", "last"}, "both set the start position"},
	{"consume", "last", []string{"from"}, "both set the start position"},
	{"consume", "from", []string{"reset"}, "both set the start position of a group without a valid committed offset"},
	{"consume", "json", []string{"format", "encoding", "key-separator"}, "JSON output has a fixed format"},
	{"consume", "kcat-json", []string{"format", "encoding", "key-separator"}, "JSON output has a fixed format"},
	{"consume", "format", []string{"key-separator"}, "use %k in the format to print the key"},
	{"consume", "schema", []string{"schema-registry"}, "both supply the schema"},
	{"consume", "exit", []string{"follow", "group"}, "--exit stops at the end of the log instead of waiting"},
	{"bench", "json", []string{"plot"}, "the JSON output already includes the percentiles"},
	{"group reset", "shift-by", []string{"to"}, "both set the new offset"},
	{"serve", "", []string{"broker", "user", "timeout"}, "it is for commands that connect to a broker"},
	{"serve", "", []string{"json"}, "use --log-format json for JSON logs"},
	{"serve", "", []string{"tls"}, "use --tls-cert and --tls-key to enable TLS on a broker"},
	{"health", "", []string{"broker", "user", "token", "tls", "tls-ca", "tls-cert", "tls-key"}, "it queries the local broker at LOGBOOK_HOST and LOGBOOK_PORT"},
	{"cluster", "", []string{"broker", "user", "json", "timeout", "tls", "tls-ca", "tls-cert", "tls-key"}, "it starts its own local brokers"},
	{"test-server", "", []string{"broker", "user", "json", "timeout", "tls", "tls-ca", "tls-cert", "tls-key"}, "it starts its own local brokers"},
	{"sim replay", "", simFlags, "the schedule file defines the simulation"},
	{"sim table", "", simClusterFlags, "the table covers every configuration"},
	{"sim table", "", []string{"swarm"}, "the table tests one fault at a time"},
	{"sim", "swarm", simClusterFlags, "each seed picks a random configuration"},
	{"sim shrink", "swarm", simClusterFlags, "each seed picks a random configuration"},
	{"sim play", "swarm", simClusterFlags, "each seed picks a random configuration"},
},
	unsupportedFlags(credentialFlags, "put it in the address, as in logbook://USER:TOKEN@HOST:PORT?tls=true&ca=FILE", "copy", "import", "check"),
)

// credentialFlags are the authentication and TLS flags.
var credentialFlags = []string{"user", "token", "tls", "tls-ca", "tls-cert", "tls-key"}

// unsupportedFlags returns rules that reject flags for each of the commands.
func unsupportedFlags(flags []string, why string, commands ...string) (out []flagRule) {
	for _, c := range commands {
		out = append(out, flagRule{c, "", flags, why})
	}
	return out
}

// simClusterFlags configure the cluster and the faults of a simulation.
var simClusterFlags = []string{"controller", "acks", "brokers", "deciding", "min-in-sync", "faults", "transactions"}

// simFlags are all the flags that select which simulations to run.
var simFlags = slices.Concat(simClusterFlags, []string{"swarm", "first", "seeds"})

// flagDependencies lists the flags that require another flag.
var flagDependencies = []flagRule{
	{"consume", "reset", []string{"group"}, ""},
	{"inspect", "from", []string{"frames"}, ""},
	{"inspect", "count", []string{"frames"}, ""},
	{"check", "every", []string{"faults"}, ""},
}

// checkFlags rejects flags that the command would otherwise ignore.
func checkFlags(cmd *cobra.Command) error {
	name := subcommandPath(cmd)
	given := func(flag string) bool { return isFlagGiven(cmd, flag) }
	if err := checkEmpty(cmd, name); err != nil {
		return err
	}
	for _, p := range flagConflicts {
		if p.command != name || p.flag != "" && !given(p.flag) {
			continue
		}
		for _, other := range p.others {
			switch {
			case !given(other):
			case p.flag == "":
				return usageError{fmt.Errorf("--%s does not apply to logbook %s: %s", other, name, p.why)}
			default:
				return usageError{fmt.Errorf("--%s cannot be combined with --%s: %s", other, p.flag, p.why)}
			}
		}
	}
	for _, p := range flagDependencies {
		if p.command == name && given(p.flag) && !slices.ContainsFunc(p.others, given) {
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
