package docgen_test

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

// Each alert rule names a runbook that exists, and the manual's table of alerts names the same one.
func TestAlertsNameTheirRunbooks(t *testing.T) {
	rules, err := os.ReadFile("../../../deploy/alarms.yaml")
	require.NoError(t, err)
	table, err := os.ReadFile(filepath.Join(docgen.Dir(), "operations.md"))
	require.NoError(t, err)
	runbooks := anchors(t, filepath.Join(docgen.Dir(), "runbooks.md"))

	alerts := strings.Split(string(rules), "- alert: ")[1:]
	require.NotEmpty(t, alerts)
	annotation := regexp.MustCompile(`runbook: docs/runbooks\.md#(\S+)`)

	for _, alert := range alerts {
		name, _, _ := strings.Cut(alert, "\n")
		match := annotation.FindStringSubmatch(alert)
		require.NotNil(t, match, "%s names no runbook", name)

		anchor := match[1]
		assert.True(t, runbooks[anchor], "%s names the unknown runbook %s", name, anchor)
		assert.Regexp(t, "`"+name+"`.*\\(runbooks\\.md#"+anchor+"\\)", string(table))
	}
}
