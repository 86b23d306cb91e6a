package main

import (
	"slices"
	"strings"
	"sync"
	"weak"

	"github.com/spf13/cobra"
)

// rules describe a command to the code that all commands share: the checks of flags, the
// suggestions, and the handling of signals. A subcommand inherits none from its parent.
type rules struct {
	connects         connection
	createsDirectory bool // --broker may name a directory that holds no log yet

	// Users run a suggestion unread. So a command or flag that deletes is suggested only for a
	// plain misspelling, and the errors of such a command suggest no other name.
	deletes       bool
	deletingFlags []string // with one of these, the command deletes

	// untilStopped means that a signal is the normal end of the command. Any other command fails
	// if a signal cuts it short. A command whose flags decide this may set it as it runs.
	untilStopped bool
	onInterrupt  string // what an interrupt leaves behind; empty if the command changes nothing

	nonEmpty  []string   // flags whose meaning an unset shell variable would silently change
	conflicts []flagRule // flags that are an error; the first match is reported
	requires  []flagRule // flags of which one must be given
	ignores   []flagRule // flags that draw a warning

	// unknownFlags has advice for flags that users expect and the command lacks. $USAGE stands
	// for the command's usage line.
	unknownFlags map[string]string
}

// connection says what a command connects to, and so which connection flags it ignores.
type connection int

const (
	toBrokers   connection = iota // Logbook brokers, which the command may start itself
	toAnyLog                      // brokers, Kafka or a directory, as --broker says
	toArguments                   // the addresses among its arguments
	toNothing
)

// flagRule relates a flag to other flags.
type flagRule struct {
	flag   string // NAME or NAME=VALUE; if empty, the rule always applies
	others []string
	why    string
}

func (r flagRule) appliesTo(cmd *cobra.Command) bool {
	if name, value, ok := strings.Cut(r.flag, "="); ok {
		return strings.EqualFold(cmd.Flag(name).Value.String(), value)
	}
	return r.flag == "" || isFlagGiven(cmd, r.flag)
}

// commandRules holds the *rules of each command, because cobra has no field for them. Its keys are
// weak pointers, which do not keep a discarded command tree alive.
var commandRules sync.Map

// withRules gives cmd its rules, and returns it.
func withRules(cmd *cobra.Command, r rules) *cobra.Command {
	commandRules.Store(weak.Make(cmd), &r)
	return cmd
}

// rulesOf returns the rules of cmd. They are empty for help pages and cobra's own commands.
func rulesOf(cmd *cobra.Command) *rules {
	if r, ok := commandRules.Load(weak.Make(cmd)); ok {
		return r.(*rules)
	}
	return &rules{}
}

// canDelete reports whether cmd can delete something, with the flags that have been parsed.
func canDelete(cmd *cobra.Command) bool {
	r := rulesOf(cmd)
	given := func(flag string) bool { return isFlagGiven(cmd, flag) }
	return r.deletes || slices.ContainsFunc(r.deletingFlags, given)
}
