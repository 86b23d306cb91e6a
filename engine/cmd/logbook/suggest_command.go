package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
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
