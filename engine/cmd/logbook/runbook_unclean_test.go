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
	runbook := manualSection(t, "runbooks.md", "Unclean election")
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
	elected := s.output(documentedCommand(t, runbook, `^logbook failover payments .* --unclean`))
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

// Each broker is copied while the others run, and records arrive between the copies.
func TestRunbookRestoredCluster(t *testing.T) {
	t.Parallel()
	runbook := manualSection(t, "runbooks.md", "Restored cluster")
	require.Contains(t, runbook, "`accept-old-copy`")
	s := newExampleSession(t)
	s.runDirective("production-cluster")
	s.mustRun("logbook topic create payments")

	for _, id := range []string{"1", "2", "3"} {
		s.mustRun("seq -f before-" + id + "-%g 10 | logbook produce payments")
		s.mustRun("logbook consume payments --group ledger --count 5")
		s.awaitHealthy()
		s.runDirective("stop " + id)
		s.mustRun("cp -a machine-" + id + " copy-" + id)
		s.startMachines(id)
		s.awaitHealthy()
	}
	kept := s.output("logbook consume payments")
	unread := s.output("logbook consume payments --from-group ledger")
	s.runDirective("kill 1 2 3")

	s.mustRun("for i in 1 2 3; do rm -r machine-$i && mv copy-$i machine-$i && touch machine-$i/accept-old-copy; done")
	s.mustRun("rm -r machine-1/topics machine-2/topics")
	s.startMachines("3", "2")
	s.awaitMatch("logbook cluster status", "active controller 3")
	s.startMachines("1")
	s.awaitSuccess(documentedCommand(t, runbook, `^logbook failover __groups`))
	s.awaitSuccess("logbook failover payments 0 --unclean")
	s.awaitHealthy()

	assert.Equal(t, kept, s.output("logbook consume payments"))
	assert.Equal(t, unread, s.output("logbook consume payments --from-group ledger"))
	s.mustRun("test ! -e machine-1/accept-old-copy")
}

func TestRunbookRecordsInADiscardedDirectory(t *testing.T) {
	t.Parallel()
	runbook := manualSection(t, "runbooks.md", "Records in a discarded directory")
	s := newExampleSession(t)
	s.runDirective("production-cluster")
	s.mustRun("logbook topic create payments && seq 50 | logbook produce payments")
	s.awaitHealthy()
	s.runDirective("stop 2")

	s.mustRun("mkdir rescue && touch rescue/meta.properties")
	s.mustRun("cp -R machine-2/topics/payments/partition-000000 rescue/payments-0")
	s.mustRun(documentedCommand(t, runbook, `^logbook import kafka`))
	assert.Equal(t, s.output("seq 50"), s.output("logbook -b ./rescued consume payments"))
}
