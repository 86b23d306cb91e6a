package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// kcatFlags maps kcat's flags to advice on their equivalents.
var kcatFlags = map[string]string{
	"C": "use logbook consume TOPIC", "P": "use logbook produce TOPIC", "L": "use logbook topic list or logbook cluster status",
	"G": "use logbook consume TOPIC --group NAME",
	"D": "records are delimited by LF", "X": "see --help for the available options", "F": "use --profile FILE",
}

// flagEquivalents maps flags of other programs, including Kafka's tools, to the Logbook flags to suggest instead.
var flagEquivalents = map[string][]string{
	"bootstrap-server": {"broker"}, "bootstrap-servers": {"broker"}, "server": {"broker"}, "url": {"broker"}, "username": {"user"}, "password": {"token"},
	"from-beginning": {"from"}, "offset": {"from", "to"}, "max-messages": {"count"}, "limit": {"count"}, "replicas": {"replication"}, "config": {"set", "profile"},
	"dir": {"data"}, "data-dir": {"data"}, "log-dir": {"data"}, "http-port": {"port"}, "web-port": {"port"},
	"output": {"json"}, "format": {"json"}, "tail": {"last"}, "head": {"count"}, "start": {"from"}, "offsets": {"from"}, "retention": {"retention-age", "set"},
	"verbose": {"log-level"}, "debug": {"log-level"}, "quiet": {"log-level"},
}

// flagError adds a suggestion to a flag parsing error.
func flagError(cmd *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return describeInvalidValue(invalid)
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	// A flag is also unknown when the subcommand before it is misspelled. Report the subcommand in that case.
	if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
		return unknownCommand(cmd, cmd.Flags().Arg(0))
	}
	typed := unknown.GetSpecifiedName()
	if unknown.GetSpecifiedShortnames() != "" {
		if advice := kcatFlags[typed]; advice != "" {
			return fmt.Errorf("%w; logbook does not support this kcat flag: %s", err, advice)
		}
		return err
	}
	if advice := rulesOf(cmd).unknownFlags[typed]; advice != "" {
		return fmt.Errorf("%w; %s", err, strings.ReplaceAll(advice, "$USAGE", cmd.UseLine()))
	}
	for _, same := range flagEquivalents[typed] {
		if cmd.Flag(same) != nil {
			return fmt.Errorf("%w; use --%s instead", err, same)
		}
	}
	if namesAnArgument(cmd, typed) {
		return fmt.Errorf("%w; pass the name as an argument: %s", err, cmd.UseLine())
	}
	typed = strings.ToLower(typed)
	var names []string
	add := func(f *pflag.Flag) {
		deletes := slices.Contains(rulesOf(cmd).deletingFlags, f.Name)
		if !f.Hidden && (!deletes || isPlainMisspelling(typed, f.Name)) {
			names = append(names, f.Name)
		}
	}
	cmd.Flags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	if near := closestName(typed, names); near != "" {
		return fmt.Errorf("%w; did you mean --%s?", err, near)
	}
	return err
}

// namesAnArgument reports whether an unknown flag, such as --topic, stands for an argument of cmd.
// A command that deletes must take that kind of name, or it would delete something else.
func namesAnArgument(cmd *cobra.Command, flag string) bool {
	if !cmd.Runnable() || !slices.Contains([]string{"topic", "group", "name"}, flag) {
		return false
	}
	return !canDelete(cmd) || strings.Contains(strings.ToLower(cmd.UseLine()), flag)
}

// checkSingleHyphen rejects a long flag with one hyphen. Otherwise "-group g" would parse as "-g roup" and a topic g.
func checkSingleHyphen(root *cobra.Command, typed []string) error {
	cmd, _, err := root.Find(typed)
	if err != nil {
		cmd = root
	}
	cmd.InitDefaultHelpFlag()
	cmd.InitDefaultVersionFlag()
	for i := 0; i < len(typed) && typed[i] != "--"; i++ {
		name, _, set := strings.Cut(strings.TrimLeft(typed[i], "-"), "=")
		f, hyphens := cmd.Flag(name), len(typed[i])-len(strings.TrimLeft(typed[i], "-"))
		if hyphens == 1 && len(name) == 1 {
			f = cmd.Flags().ShorthandLookup(name)
		}
		switch {
		case f == nil || hyphens == 0 || hyphens > 2:
		case hyphens == 1 && len(name) > 1:
			return usageError{fmt.Errorf("%q needs two hyphens; type --%s", typed[i], name)}
		case !set && f.NoOptDefVal == "":
			i++ // skip the flag's value
		}
	}
	return nil
}

// checkTypographicDash rejects an argument that is really a flag whose hyphens a word processor replaced with a dash.
func checkTypographicDash(cmd *cobra.Command, a []string) error {
	for _, typed := range a {
		name, _, _ := strings.Cut(strings.TrimLeft(typed, "-‐‑‒–—―−"), "=")
		f := cmd.Flags().Lookup(name)
		if len(name) == 1 && f == nil {
			f = cmd.Flags().ShorthandLookup(name)
		}
		if f != nil && !strings.HasPrefix(typed, "-") && !strings.HasPrefix(typed, name) {
			return fmt.Errorf("%q begins with a typographic dash, not with hyphens; type --%s", typed, f.Name)
		}
	}
	return nil
}
