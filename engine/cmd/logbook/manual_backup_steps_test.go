//go:build exhaustive

package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSecondDirectoryCopyIsRestored(t *testing.T) {
	t.Parallel()
	section := manualSection(t, "upgrade.md", "Directory copy")

	for name, setup := range map[string]string{
		"plain topic": "true",
		"linked topic": `mv logbook-data/topics/flights disk-2
			ln -s "$PWD/disk-2" logbook-data/topics/flights`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newExampleSession(t)
			s.mustRun("logbook topic create flights -b ./logbook-data")
			s.mustRun(setup)

			// The operator repeats the command, and picks another name only if that fails.
			backUp := func(dir string) error {
				_, err := s.run(documentedCommand(t, section, `\bcp `, "snapshot", dir) + " || exit")
				return err
			}

			s.mustRun("seq 1 50 | logbook produce flights -b ./logbook-data")
			latest := "snapshot"
			require.NoError(t, backUp(latest))

			s.mustRun("seq 51 100 | logbook produce flights -b ./logbook-data")
			if backUp(latest) != nil {
				latest = "snapshot-2"
				require.NoError(t, backUp(latest))
			}

			s.mustRun("rm -rf logbook-data disk-2")
			restore := documentedCommand(t, section, `^logbook serve`, "snapshot", latest)
			s.awaitOutput(s.start("server", restore), "broker is serving")

			assert.Equal(t, 100, strings.Count(s.output("logbook consume flights"), "\n"))
		})
	}
}

func TestLogicalBackupAfterRewindIsRestored(t *testing.T) {
	t.Parallel()
	section := manualSection(t, "upgrade.md", "Logical backup")
	var backups []string
	for _, command := range commandsIn(section) {
		if strings.HasPrefix(command, "logbook copy logbook://") {
			backups = append(backups, command)
		}
	}
	require.NotEmpty(t, backups)

	s := newExampleSession(t)
	broker := s.start("server", "logbook serve")
	s.awaitOutput(broker, "broker is serving")
	s.mustRun("logbook topic create flights; logbook topic create gone")
	s.mustRun("seq 50 | logbook produce flights; logbook group reset dashboards flights --to 50")
	s.mustRun(backups[0])

	s.mustRun("logbook group reset dashboards flights --to 10; logbook topic delete gone")
	second := backups[len(backups)-1]
	s.mustRun(second)

	broker.stop(os.Interrupt)
	s.awaitOutput(s.start("server", "logbook serve --data empty"), "broker is serving")
	latest := strings.Fields(second)[3]
	s.mustRun(documentedCommand(t, section, `^logbook copy backup `, "backup", latest))

	assert.NotContains(t, s.output("logbook topic list"), "gone")
	assert.Equal(t, 50, strings.Count(s.output("logbook consume flights"), "\n"))
	unread := s.output("logbook consume flights --from-group dashboards")
	assert.Equal(t, 40, strings.Count(unread, "\n"))
}
