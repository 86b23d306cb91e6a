//go:build exhaustive

package main

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The group has committed offset 100 when the election cuts the log back to 50. A retrying producer
// then appends 80 records at once.
func TestRunbookUncleanElection(t *testing.T) {
	t.Parallel()
	runbook := manualSection(t, "runbooks.md", "Lost ISR")
	s := newExampleSession(t)
	s.runDirective("production-cluster")
	s.mustRun("logbook topic create payments --set min.insync.replicas=1")
	s.mustRun("logbook topic move payments 0 --to 3,2")
	s.awaitHealthy()

	s.mustRun("seq -f kept-%g 50 | logbook produce payments --acks all")
	s.mustRun("logbook consume payments --group ledger --count 50")
	s.mustRun("logbook group reset behind payments --to 20")
	s.awaitHealthy()
	s.runDirective("stop 2")
	s.mustRun("seq -f lost-%g 50 | logbook produce payments")
	s.mustRun("logbook consume payments --group ledger --count 50")
	s.runDirective("kill 3")
	s.startMachines("2")
	s.awaitMatch("logbook failover payments 0", "broker 2 .not in sync.*--unclean")

	s.mustRun("seq -f new-%g 80 > waiting")
	producer := s.start("producer", "logbook produce payments waiting --timeout 2m")
	elected := s.output(documentedCommand(t, runbook, `^logbook failover .* --unclean`))
	printed := regexp.MustCompile(`from offset (\d+)`).FindStringSubmatch(elected)
	require.NotNil(t, printed, elected)
	require.Equal(t, "50", printed[1])
	require.NoError(t, producer.cmd.Wait(), producer.output())

	s.runDirective("wipe 3")
	s.startMachines("3")
	s.awaitHealthy()

	added := s.readFile("waiting")
	assert.Equal(t, added, s.output("logbook consume payments --from-group ledger"))
	assert.Equal(t, s.output("seq -f kept-%g 21 50")+added,
		s.output("logbook consume payments --from-group behind"))
}
