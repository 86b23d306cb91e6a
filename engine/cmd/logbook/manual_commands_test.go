package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/devtools/docgen"
)

var (
	anyHeading = regexp.MustCompile(`(?m)^#{2,} `)
	codeSpan   = regexp.MustCompile("`([^`]+)`")
)

// manualSection returns the text between a heading of a page in docs and the next heading.
func manualSection(t *testing.T, page, heading string) string {
	data, err := os.ReadFile(filepath.Join(docgen.Dir(), page))
	require.NoError(t, err)

	_, text, found := strings.Cut(string(data), "# "+heading+"\n")
	require.True(t, found, "%s has no heading %q", page, heading)

	return anyHeading.Split(text, 2)[0]
}

// commandsIn returns what a reader might copy from Markdown text, in order: the lines of its shell
// blocks, the commands of its transcripts, and its code spans. It leaves out test directives.
func commandsIn(text string) []string {
	var commands []string
	block := ""
	for line := range strings.SplitSeq(text, "\n") {
		language, isFence := strings.CutPrefix(line, "```")
		typed, isTyped := strings.CutPrefix(line, "$ ")

		switch {
		case isFence:
			block = language
		case block == "sh":
			commands = append(commands, line)
		case block == "console" && isTyped:
			commands = append(commands, typed)
		case block == "" && !strings.HasPrefix(line, "<!--"):
			for _, span := range codeSpan.FindAllStringSubmatch(line, -1) {
				commands = append(commands, span[1])
			}
		}
	}
	return commands
}

// documentedCommand returns the first command in Markdown text that matches pattern. A test that
// follows a procedure takes its commands from here, so that it runs what the manual says. The
// placeholders are pairs of old and new strings.
func documentedCommand(t *testing.T, text, pattern string, placeholders ...string) string {
	re := regexp.MustCompile(pattern)
	for _, command := range commandsIn(text) {
		if re.MatchString(command) {
			return strings.NewReplacer(placeholders...).Replace(command)
		}
	}

	require.Failf(t, "missing step", "no command matches %q in:\n%s", pattern, text)
	return ""
}

func TestCommandsIn(t *testing.T) {
	t.Parallel()
	text := strings.Join([]string{
		"Run `first`, and then `second one`.",
		"<!-- test: run `hidden` -->",
		"```sh", "third", "```",
		"```console", "$ fourth", "its `output`", "```",
		"```go", "`code`", "```",
	}, "\n")

	assert.Equal(t, []string{"first", "second one", "third", "fourth"}, commandsIn(text))
}
