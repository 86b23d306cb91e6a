//go:build exhaustive

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The backup has only the first 100 records of a segment that has since grown to 500. Following the
// error and the runbook keeps the 400 intact records, and finds the other 100 in the backup.
func TestRunbookCorruptSegment(t *testing.T) {
	t.Parallel()
	runbook := manualSection(t, "runbooks.md", "Corrupt log")
	const data = "./ann's data:1"
	const segment = data + "/topics/flights/partition-000000/00000000000000000000.log"

	for name, backUp := range map[string]string{
		"directory copy": `cp -a "$LOGBOOK_BROKERS" backup`,
		"logical backup": `logbook copy "$LOGBOOK_BROKERS" ./backup`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newExampleSession(t)
			s.mustRun(`export LOGBOOK_BROKERS="` + data + `"`)
			s.mustRun("logbook topic create flights")
			s.mustRun("seq -f flight-%g 100 | logbook produce flights")
			s.mustRun(backUp)
			s.mustRun("seq -f flight-%g 101 500 | logbook produce flights")
			s.writeFile(segment, strings.Replace(s.readFile(segment), "flight-50", "FLIGHT-50", 1))

			failure, err := s.run("logbook consume flights > /dev/null")
			require.Error(t, err)
			repair := documentedCommand(t, failure, `^logbook repair `)
			plan, err := s.run(repair)
			require.Error(t, err)
			require.Contains(t, plan, "1 of 1 log; run again with --apply")
			require.Contains(t, s.output(repair+" --apply"), "lost: offsets 0 to 99")

			saved := s.output(documentedCommand(t, runbook, `^logbook consume .*BACKUP`,
				"TOPIC:PARTITION", "flights:0", "BACKUP", "backup", "OFFSET", "0"))
			kept := s.output("logbook consume flights")
			assert.Equal(t, s.output("seq -f flight-%g 500"), saved+kept)
		})
	}
}

// A segment that was already closed when the directory was copied can be restored in place.
func TestRunbookCorruptClosedSegment(t *testing.T) {
	t.Parallel()
	const partition = "/topics/flights/partition-000000/"
	const segment = partition + "00000000000000000000.log"
	s := newExampleSession(t)
	s.mustRun("export LOGBOOK_BROKERS=./data")
	s.mustRun("logbook topic create flights --set segment.bytes=2000")
	s.mustRun("seq -f flight-%g 100 | logbook produce flights")
	s.mustRun("seq -f flight-%g 101 200 | logbook produce flights")
	s.mustRun("cp -a data backup")
	s.mustRun("seq -f flight-%g 201 300 | logbook produce flights")

	s.writeFile("data"+segment, strings.Replace(s.readFile("data"+segment), "flight", "FLIGHT", 1))
	_, err := s.run("logbook consume flights")
	require.Error(t, err)

	_, err = os.Stat(filepath.Join(s.dir, "backup", partition, "00000000000000000100.log"))
	require.NoError(t, err, "the copy has a later segment")
	s.writeFile("data"+segment, s.readFile("backup"+segment))

	assert.Equal(t, s.output("seq -f flight-%g 300"), s.output("logbook consume flights"))
}
