package main

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/devtools/docgen"
)

func flagTable(fs *pflag.FlagSet) string {
	var rows [][]string
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" || f.Name == "version" {
			return
		}
		kind, usage := pflag.UnquoteUsage(f)
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		if kind != "" {
			name += " " + kind
		}
		if !slices.Contains([]string{"", "0", "false", "[]"}, f.DefValue) {
			usage += " (default: `" + f.DefValue + "`)"
		}
		rows = append(rows, []string{"`" + name + "`", usage})
	})
	if len(rows) == 0 {
		return ""
	}
	return docgen.Table([]string{"flag", "description"}, rows)
}

func writeCommandReference(w io.Writer, c *cobra.Command) {
	fmt.Fprintf(w, "## %s\n\n%s.\n\n", strings.TrimPrefix(c.CommandPath(), "logbook "), c.Short)

	usage := c.UseLine()
	if usage == c.CommandPath() {
		usage = "" // it would only repeat the heading
	}
	if text := strings.TrimSpace(usage + "\n\n" + c.Long); text != "" {
		fmt.Fprintf(w, "```text\n%s\n```\n\n", text)
	}

	if c.Name() == "serve" {
		fmt.Fprint(w, "The [configuration reference](settings.md#broker-settings) lists the settings.\n\n")
	} else {
		fmt.Fprintln(w, flagTable(c.LocalFlags()))
	}
	if parent := c.Parent(); parent.HasParent() && parent.HasPersistentFlags() {
		fmt.Fprintf(w, "See also the flags of [%[1]s](#%[1]s).\n\n", parent.Name())
	}
	if c.Example != "" {
		fmt.Fprintf(w, "```sh%s\n```\n\n", strings.ReplaceAll("\n"+c.Example, "\n  ", "\n"))
	}
}

func TestManualCLIReference(t *testing.T) {
	for _, name := range []string{"LOGBOOK_BROKERS", "LOGBOOK_TOKEN", "LOGBOOK_USER", "LOGBOOK_PROFILE"} {
		t.Setenv(name, "") // environment variables would change the flag defaults shown in the help
	}
	root := rootCommand()
	docgen.Block(t, "command.md", "global", flagTable(root.PersistentFlags()))
	var b strings.Builder
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Hidden || c.Deprecated != "" || c.Name() == "help" || c.Name() == "completion" {
			return
		}
		if !c.IsAdditionalHelpTopicCommand() && c != root {
			writeCommandReference(&b, c)
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(root)
	docgen.Block(t, "command.md", "commands", regexp.MustCompile(`\n{3,}`).ReplaceAllString(b.String(), "\n\n"))
}

// Every command line in the manual, including inline code and the --help examples, uses existing commands and flags.
func TestManualNamesExistingCommands(t *testing.T) {
	pages, err := fs.Glob(os.DirFS(docgen.Dir()), "[^.]*.md")
	require.NoError(t, err)
	found := 0
	for _, page := range pages {
		page = filepath.Join(docgen.Dir(), page)
		data, err := os.ReadFile(page)
		require.NoError(t, err)
		// Remove sample output and HTML comments, whose prose would be mistaken for command arguments.
		data = regexp.MustCompile("(?s)```text.*?```|<!--.*?-->").ReplaceAll(data, nil)
		for _, m := range regexp.MustCompile("(?m)(?:^ *|^\\$ |`|\\| )logbook ((?:[a-z][a-z-]*)[^`\\n|<#]*)").FindAllStringSubmatch(string(data), -1) {
			words := strings.Fields(m[1])
			found++
			root := rootCommand()
			rejectUnknownHelp(root) // this call also registers the "help" and "completion" commands, so that Find can resolve them
			c, rest, err := root.Find(words)
			if !assert.NoError(t, err, "%s: logbook %s", filepath.Base(page), m[1]) {
				continue
			}
			assert.True(t, c.HasParent(), "%s: unknown command: logbook %s", filepath.Base(page), m[1])
			for _, word := range rest {
				if name, ok := strings.CutPrefix(word, "--"); ok {
					name, _, _ = strings.Cut(name, "=")
					known := c.Flags().Lookup(name) != nil || c.InheritedFlags().Lookup(name) != nil || name == "help"
					assert.True(t, known, "%s: logbook %s: unknown flag --%s", filepath.Base(page), m[1], name)
				}
			}
		}
	}
	assert.Greater(t, found, 30)
}
