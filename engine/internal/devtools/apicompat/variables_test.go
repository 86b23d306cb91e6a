package apicompat_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/internal/checkout"
)

// The command refuses an unknown LOGBOOK_* variable, so it must know those of the project's scripts.
// This test is not beside the command, whose slow tests would then run after an edit of any file.
func TestCommandKnowsTheVariablesOfScripts(t *testing.T) {
	name := regexp.MustCompile(`\bLOGBOOK_[A-Z0-9_]*[A-Z0-9]\b`)
	script := regexp.MustCompile(`(\.py|\.sh|\.ya?ml|_test\.go|Makefile|Dockerfile|/run)$`)
	lists := regexp.MustCompile(`var (client|tool)Variables = [^}]+`)

	known := map[string]bool{}
	for _, v := range server.Variables() {
		known[v.Name] = true
	}
	source := readFile(t, filepath.Join(root, "engine/cmd/logbook/environment.go"))
	for _, v := range name.FindAllString(strings.Join(lists.FindAllString(source, -1), " "), -1) {
		known[v] = true
	}

	files, err := checkout.Files(root)
	require.NoError(t, err)
	for _, path := range files {
		dir := filepath.Dir(path)
		if !script.MatchString(path) || dir == "engine/cmd/logbook" || dir == "notebooks" {
			continue
		}

		for _, v := range name.FindAllString(readFile(t, filepath.Join(root, path)), -1) {
			isKnown := known[v] || strings.HasPrefix(v+"_", "LOGBOOK_TEST_")
			assert.True(t, isKnown, "%s uses %s: add it to toolVariables", path, v)
		}
	}
}
