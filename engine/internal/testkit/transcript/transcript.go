// Package transcript runs data-driven tests from files of commands and their expected output. The
// -update flag rewrites the files with the actual output.
package transcript

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite transcript files with the actual output")

// Test runs a subtest for each file that matches the pattern. A file holds commands and their expected output.
// runScript receives the file's text and returns the commands with their actual output, which must equal that text.
func Test(t *testing.T, pattern string, runScript func(t *testing.T, text string) string) {
	files, err := filepath.Glob(pattern)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			require.NoError(t, err)
			got := runScript(t, string(want))
			if *update {
				require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
				return
			}
			require.Equal(t, string(want), got)
		})
	}
}

// Play runs a test script and returns it with the expected output replaced by the actual output. In the script,
// indented lines are output, lines that start with "#" are comments, and the rest are commands. Play writes each
// command to out and calls runCommand, which must append the command's output to out, indented.
func Play(text string, out *strings.Builder, runCommand func(words []string)) string {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if strings.HasPrefix(line, "  ") {
			continue
		}
		out.WriteString(line + "\n")
		if line != "" && !strings.HasPrefix(line, "#") {
			runCommand(strings.Fields(line))
		}
	}
	return out.String()
}
