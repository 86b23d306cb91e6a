package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// deletingCommands returns the paths of the commands that always delete something.
func deletingCommands() (paths []string) {
	for _, cmd := range commandTree(rootCommand()) {
		if rulesOf(cmd).deletes {
			paths = append(paths, subcommandPath(cmd))
		}
	}
	return paths
}

// Below every command, no word that asks for something else leads to a command that deletes.
func TestNoHarmlessWordLeadsToDeletion(t *testing.T) {
	t.Parallel()
	tree := commandTree(rootCommand())
	words := strings.Fields(`get let see make rename rn mv undelete recover restore resume retest
		delete-config trim-preview prim reset-offsets select-offsets list-offsets get-offsets`)
	for _, cmd := range tree {
		if !canDelete(cmd) {
			words = slices.Concat(words, []string{cmd.Name()}, cmd.Aliases, cmd.SuggestFor)
		}
	}

	deleting := deletingCommands()
	suggestions := 0
	for _, parent := range tree {
		if !parent.HasSubCommands() {
			continue
		}
		for _, word := range words {
			// A wrong word must reach unknownCommand, and not cobra's own suggestions.
			require.NotNil(t, parent.Args, parent.CommandPath())
			err := parent.Args(parent, []string{word})
			require.Error(t, err)

			_, meant, found := strings.Cut(err.Error(), "did you mean logbook ")
			meant = strings.TrimSuffix(meant, "?")
			if found && !strings.HasSuffix(" "+meant, " "+word) {
				suggestions++
				assert.NotContains(t, deleting, meant, "%v", err)
			}
		}
	}
	assert.NotZero(t, suggestions)
}

func TestSuggestionsNearDeletion(t *testing.T) {
	t.Parallel()
	for typed, c := range map[string]struct{ want, never string }{
		"group reset-offsets g t":    {want: "mean logbook group reset?"},
		"group get-offsets g":        {want: "mean logbook group describe?"},
		"group list-offsets g":       {want: "mean logbook group describe?"},
		"group view-offsets g":       {never: "reset"},
		"group del-offsets g":        {never: "reset"},
		"quota get --user alice":     {want: "mean logbook quota list?"},
		"topic delte t":              {want: "mean logbook topic delete?"},
		"topic tirm t":               {want: "mean logbook topic trim?"},
		"topic purge t":              {want: "mean logbook topic trim?"},
		"repair d --aply":            {want: "mean --apply?"},
		"topic delete --topic t":     {want: "as an argument"},
		"help cluster recover":       {never: "remove"},
		"failover t 0 --clean":       {never: "--unclean"},
		"produce t --full":           {never: "--null"},
		"group delete g --topic t":   {never: "as an argument"},
		"topic delete t --group g":   {never: "as an argument"},
		"cluster remove 1 --topic t": {never: "as an argument"},
	} {
		end := runCommand(t.Context(), nil, &strings.Builder{}, typed)
		assert.Equal(t, exitUsage, end.code, typed)
		assert.Contains(t, end.stderr, c.want, typed)
		if c.never != "" {
			assert.NotContains(t, end.stderr, c.never, typed)
		}
	}
}

func TestDeletingCommandsSuggestNoName(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	flags := " --timeout 1m -b " + a.address
	for _, line := range []string{"topic create orders", "group reset orders orders", "user set orders"} {
		mustRunCommand(t, "a password\n", line+flags)
	}
	suggests := func(line string) bool {
		end := runCommand(t.Context(), strings.NewReader(""), &strings.Builder{}, line+flags)
		require.NotEqual(t, exitUsage, end.code, "%s: %s", line, end.stderr)
		return strings.Contains(end.stderr, "did you mean")
	}

	for _, line := range []string{
		"consume orders-test", "group describe orders-test", "quota set --user orders-test --produce 1",
	} {
		assert.True(t, suggests(line), line)
	}

	arguments := map[string]string{
		"access remove":        "orders-test read topic:orders-test",
		"cluster remove":       "11",
		"cluster vote take":    "11",
		"failover":             "orders-test 0 --unclean",
		"group delete":         "orders-test",
		"group delete-offsets": "orders orders-test",
		"produce":              "orders-test --null",
		"quota set":            "--user orders-test",
		"recover":              "orders-test 0 --replica 1",
		"topic alter":          "orders-test --set retention.ms=1s",
		"topic delete":         "orders-test",
		"topic trim":           "orders-test --before end",
		"user delete":          "orders-test",
	}
	for _, path := range deletingCommands() {
		if path != "lessons reset" { // it runs another program
			assert.Contains(t, arguments, path)
		}
	}
	for path, args := range arguments {
		assert.False(t, suggests(path+" "+args), path)
	}
}
