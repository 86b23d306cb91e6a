//go:build exhaustive

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// With the manual controller, a repaired leader waits for a failover, and is then copied again.
func TestRunbookRepairedLeader(t *testing.T) {
	t.Parallel()
	const partition = "machine-1/topics/flights/partition-000000"
	const segment = partition + "/00000000000000000000.log"
	s := newExampleSession(t)
	s.mustRun("export LOGBOOK_CONTROLLER=manual LOGBOOK_PORT=0 LOGBOOK_KAFKA_PORT=off")
	s.mustRun("export LOGBOOK_PEERS=1=10.0.0.1:9400,2=10.0.0.2:9400,3=10.0.0.3:9400")
	s.mustRun("export LOGBOOK_BROKERS=10.0.0.1:9400")
	start := func(id string) {
		serve := "logbook serve --broker-id " + id + " --data machine-" + id +
			" --broker-port " + s.ports["10.0.0."+id+":9400"]
		s.awaitOutput(s.start(id, serve), "broker is serving")
	}
	awaitInSync := func() {
		s.awaitMatch("logbook status flights 0", `(?m)(^\d +\w+ +true +200 +0 *\n){3}`)
	}

	start("1")
	start("2")
	start("3")
	s.awaitSuccess("logbook topic create flights --replication 3 --if-not-exists")
	s.mustRun("seq -f flight-%g 100 | logbook produce flights")
	s.mustRun("seq -f flight-%g 101 200 | logbook produce flights")
	awaitInSync()

	s.runDirective("stop 1")
	s.writeFile(segment, strings.Replace(s.readFile(segment), "flight-50", "FLIGHT-50", 1))
	require.Contains(t, s.output("logbook repair "+partition+" --apply"), "lost: offsets 0 to 99")
	start("1")
	s.awaitMatch("logbook status flights 0", "run `logbook failover flights 0` if it still leads")

	runbook := manualSection(t, "runbooks.md", "Corrupt log")
	failover := documentedCommand(t, runbook, `^logbook failover`,
		"TOPIC", "flights", "PARTITION", "0")
	refusal, err := s.run("logbook recover flights 0 --replica 1")
	require.Error(t, err)
	require.Equal(t, failover, documentedCommand(t, refusal, `^logbook failover`))
	s.awaitSuccess(failover)

	awaitInSync()
	assert.Equal(t, s.output("seq -f flight-%g 200"), s.output("logbook consume flights"))
}
