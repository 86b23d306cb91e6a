package main

import (
	"slices"

	"github.com/spf13/cobra"

	"logbook/internal/spelling"
)

// A suggestion is a guess, and users run it unread. So none may delete what the user did not ask
// to delete.

// deletingCommands are the commands that delete or remove something.
var deletingCommands = []string{
	"access remove",
	"cluster remove",
	"cluster vote take",
	"group delete",
	"group delete-offsets",
	"lessons reset",
	"quota set", // removes the limits that it is not given
	"recover",   // truncates a replica
	"topic delete",
	"topic trim",
	"user delete",
}

// deletingFlags lists, by command, the flags with which any other command can delete something.
var deletingFlags = map[string][]string{
	"failover":    {"unclean"},
	"produce":     {"null"},
	"repair":      {"apply"},
	"topic alter": {"set", "unset"}, // can shorten the retention
}

// canDelete reports whether cmd can delete something, with the flags that have been parsed.
func canDelete(cmd *cobra.Command) bool {
	path := subcommandPath(cmd)
	given := func(flag string) bool { return isFlagGiven(cmd, flag) }
	return slices.Contains(deletingCommands, path) || slices.ContainsFunc(deletingFlags[path], given)
}

// isPlainMisspelling reports whether typed is name, or differs from it by one slip. Another first
// letter, or a replaced letter in a short name, often makes another word, as in get and set.
func isPlainMisspelling(typed, name string) bool {
	if spelling.Distance(typed, name) > 1 {
		return false
	}

	a, b := []byte(typed), []byte(name)
	slices.Sort(a)
	slices.Sort(b)
	if slices.Equal(a, b) {
		return true // at most two letters are swapped
	}

	const shortName = 5
	return commonPrefixLen(typed, name) > 0 && (len(typed) != len(name) || len(name) > shortName)
}
