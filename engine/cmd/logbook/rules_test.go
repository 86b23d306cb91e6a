package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"weak"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
)

// commandTree returns cmd and all the commands below it.
func commandTree(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, below := range cmd.Commands() {
		all = append(all, commandTree(below)...)
	}
	return all
}

// A command without rules would be taken for one that changes nothing.
func TestEveryCommandHasRules(t *testing.T) {
	t.Parallel()
	deletes := regexp.MustCompile(`(?i)^(delete|remove|demote|truncate|restore)\b`)

	for _, cmd := range commandTree(rootCommand()) {
		path := cmd.CommandPath()
		_, declared := commandRules.Load(weak.Make(cmd))
		assert.Equal(t, cmd.Runnable(), declared, "build %q with withRules", path)

		if deletes.MatchString(cmd.Name()) || deletes.MatchString(cmd.Short) {
			assert.True(t, rulesOf(cmd).deletes, "%q seems to delete something", path)
		}
	}
}

func TestRulesNameExistingFlags(t *testing.T) {
	t.Parallel()
	for _, cmd := range commandTree(rootCommand()) {
		r := rulesOf(cmd)
		flags := slices.Concat(r.deletingFlags, r.nonEmpty)
		for _, rule := range slices.Concat(r.conflicts, r.requires, r.ignores) {
			flags = append(flags, rule.others...)
			if name, _, _ := strings.Cut(rule.flag, "="); name != "" {
				flags = append(flags, name)
			}
		}

		for _, flag := range flags {
			assert.NotNil(t, cmd.Flag(flag), "%s has no --%s", cmd.CommandPath(), flag)
		}
		for flag := range r.unknownFlags {
			assert.Nil(t, cmd.Flag(flag), "%s has --%s", cmd.CommandPath(), flag)
		}
	}
}
