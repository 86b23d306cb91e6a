package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"logbook/engine/client"
	"logbook/engine/wire"
	"logbook/internal/spelling"
)

// unknownCommand returns an error for an unknown subcommand of cmd, suggesting the closest match.
func unknownCommand(cmd *cobra.Command, typed string) error {
	err := fmt.Errorf("unknown command: %s %s", cmd.CommandPath(), typed)
	typed = strings.ToLower(typed)
	names, paths := []string{}, map[string]string{}
	add := func(c *cobra.Command) {
		for _, w := range wordsLeadingTo(c, typed) {
			if paths[w] == "" {
				names, paths[w] = append(names, w), c.CommandPath()
			}
		}
	}
	for _, c := range cmd.Commands() {
		if !c.Hidden {
			add(c)
		}
	}
	// Search the subcommands of "topic" first, so that "logbook create" suggests "logbook topic create".
	below := slices.Clone(cmd.Commands())
	slices.SortStableFunc(below, func(a, b *cobra.Command) int {
		return cmp.Compare(strings.Index(b.Name(), "topic"), strings.Index(a.Name(), "topic"))
	})
	for _, c := range below {
		for _, below := range c.Commands() {
			add(below)
		}
	}
	if near := closestName(typed, names); near != "" {
		return fmt.Errorf("%w; did you mean %s?", err, paths[near])
	}
	return err
}

// wordsLeadingTo returns the words whose likeness to typed makes cmd a suggestion. For a command
// that deletes, typed must be one of its words, or a plain misspelling of its name.
func wordsLeadingTo(cmd *cobra.Command, typed string) []string {
	words := slices.Concat([]string{cmd.Name()}, cmd.Aliases, cmd.SuggestFor)
	switch {
	case !canDelete(cmd):
		return words
	case slices.Contains(words, typed):
		return []string{typed}
	case isPlainMisspelling(typed, cmd.Name()):
		return []string{cmd.Name()}
	}
	return nil
}

// rejectUnknownHelp makes "logbook help NAME" and "logbook completion SHELL" fail for unknown names. By default, cobra
// prints the parent's help.
func rejectUnknownHelp(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		// Shells execute the output of "logbook completion", so an unknown shell name must give an error instead of help
		// text.
		if c.Name() == "completion" {
			asParent(c)
		}
		if show := c.Run; c.Name() == "help" {
			c.Run, c.RunE = nil, func(cmd *cobra.Command, a []string) error {
				if found, rest, err := root.Find(a); err == nil && len(rest) > 0 && found.HasSubCommands() {
					return usageError{unknownCommand(found, rest[0])}
				}
				show(cmd, a)
				return nil
			}
		}
	}
}

// topicName extracts the topic name from an unknown_topic error.
var topicName = regexp.MustCompile(`topic "([^"]+)"`)

func isUnknownTopic(err error) bool {
	we, ok := errors.AsType[*wire.Error](err)
	return ok && we.Code == wire.UnknownTopic
}

// suggestionTimeout limits the lookup of existing names. A broker has just responded, so it expires only if another broker
// is down or the machine stalls.
const suggestionTimeout = 5 * time.Second

// suggestName adds the closest existing name to an unknown topic or unknown group error, unless the command deletes.
func (o *globalFlags) suggestName(c *client.Client, err error) error {
	if g, ok := errors.AsType[*unknownGroupError](err); ok && g.near == "" && !o.deleting {
		ctx, cancel := context.WithTimeout(context.Background(), suggestionTimeout)
		defer cancel()
		if names, gerr := c.Groups(ctx); gerr == nil {
			g.near = closestName(g.name, names)
		}
		return err
	}
	we, ok := errors.AsType[*wire.Error](err)
	if _, done := errors.AsType[*hintedError](err); !ok || done || we.Code != wire.UnknownTopic {
		return err
	}
	typed := topicName.FindStringSubmatch(we.Message)
	if typed == nil {
		return err
	}
	annotated := *we
	// Remove the broker's advice to create the topic, which makes no sense for commands such as "topic delete".
	annotated.Message = strings.TrimSuffix(we.Message, "; create it first")
	if o.deleting {
		return &annotated
	}

	ctx, cancel := context.WithTimeout(context.Background(), suggestionTimeout)
	defer cancel()
	if m, merr := c.Metadata(ctx); merr == nil {
		var names []string
		for _, t := range m.Topics {
			if !t.Internal {
				names = append(names, t.Name)
			}
		}
		if near := closestName(typed[1], names); near != "" && near != typed[1] {
			annotated.Message += fmt.Sprintf("; did you mean %s?", near)
		}
	}
	return &annotated
}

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
	// Other commands answer the unknown flag --password by suggesting --token. Here the user probably wants to supply the
	// new password, so explain how to do that.
	if typed == "password" && cmd.CommandPath() == "logbook user set" {
		return fmt.Errorf("%w; the new password is read from standard input; usage: %s < FILE", err, cmd.UseLine())
	}
	if cmd.CommandPath() == "logbook health" && (typed == "port" || typed == "host") {
		return fmt.Errorf("%w; set the environment variable LOGBOOK_%s instead", err, strings.ToUpper(typed))
	}
	for _, same := range flagEquivalents[typed] {
		if cmd.Flag(same) != nil {
			return fmt.Errorf("%w; use --%s instead", err, same)
		}
	}
	if slices.Contains([]string{"file", "input", "message", "value"}, typed) && cmd.CommandPath() == "logbook produce" {
		return fmt.Errorf("%w; records are read from files or standard input; usage: %s", err, cmd.UseLine())
	}
	if typed == "topic" && cmd.CommandPath() == "logbook group delete" {
		return fmt.Errorf("%w; this command deletes the group's offsets in all topics; "+
			"for one topic, see logbook group delete-offsets --help", err)
	}
	if namesAnArgument(cmd, typed) {
		return fmt.Errorf("%w; pass the name as an argument: %s", err, cmd.UseLine())
	}
	typed = strings.ToLower(typed)
	var names []string
	add := func(f *pflag.Flag) {
		deletes := slices.Contains(deletingFlags[subcommandPath(cmd)], f.Name)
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

// closestName returns the name most similar to typed, or "" if none is close.
func closestName(typed string, names []string) string {
	best, maxDistance := "", 1+len(typed)/5
	for _, n := range names {
		if d := spelling.Distance(strings.ToLower(typed), strings.ToLower(n)); d <= maxDistance &&
			(best == "" || d < maxDistance || commonPrefixLen(typed, n) > commonPrefixLen(typed, best)) {
			best, maxDistance = n, d
		}
	}
	if best != "" {
		return best
	}
	for _, n := range names { // fall back to a prefix match in either direction
		if len(typed) > 2 && (strings.HasPrefix(n, typed) || strings.HasPrefix(typed, n)) && len(n) > len(best) {
			best = n
		}
	}
	return best
}

func commonPrefixLen(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}
