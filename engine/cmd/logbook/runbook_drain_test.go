package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

// Two of four brokers leave as the help says. A drained broker is the emptiest, so the next drain
// would fill it again, and a new topic does. Each partition has one replica, so none may stay.
func TestDocumentedDrainOfTwoBrokers(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for a cluster")
	t.Parallel()

	s := newExampleSession(t)
	const peers = "1=10.0.0.1:9400,2=10.0.0.2:9400,3=10.0.0.3:9400,4=10.0.0.4:9400"
	ids := []string{"1", "2", "3", "4"}
	for _, id := range ids {
		s.writeFile("broker-"+id+".env", "LOGBOOK_BROKER_ID="+id+"\nLOGBOOK_PEERS="+peers)
	}
	s.startMachines(ids...)
	s.mustRun("export LOGBOOK_BROKERS=10.0.0.1:9400,10.0.0.2:9400")
	s.awaitMatch("logbook cluster status", `(.* alive +yes .*\n){4}$`)

	fill := func(topic string) {
		s.mustRun("logbook topic create " + topic + " --partitions 4 --replication 1")
		s.mustRun("for p in 0 1 2 3; do seq 100 | logbook produce " + topic + " -p $p; done")
	}
	fill("orders")

	// The help of drain names the command that comes next, whose example has all the steps.
	help := findCommand(t, "cluster drain").Long
	next := regexp.MustCompile(`with\slogbook\s(cluster\s\w+)`).FindStringSubmatch(help)
	require.NotNil(t, next, "the help of drain names no next step")
	example := findCommand(t, next[1]).Example

	for _, id := range []string{"3", "4"} {
		steps := strings.Split(strings.ReplaceAll(example, " 3", " "+id), "\n")
		require.Len(t, steps, 3)
		drain, status, remove := steps[0], steps[1], steps[2]
		drained := `(?m)^` + id + ` .* 0 +0 +\S+\n(\d .*\n)*\z`

		s.mustRun(drain)
		s.awaitMatch(status, drained)

		if id == "3" {
			fill("late")
			refusal, err := s.run(remove)
			require.Error(t, err, "the new topic has a partition on the drained broker")

			advice := regexp.MustCompile(`\((logbook [^)]+)\)`).FindStringSubmatch(refusal)
			require.NotNil(t, advice, refusal)
			s.mustRun(advice[1])
			s.awaitMatch(status, drained)
		}
		s.mustRun(remove)
	}

	s.runDirective("stop 3")
	s.runDirective("stop 4")
	for _, topic := range []string{"orders", "late"} {
		out := s.output("logbook consume " + topic)
		assert.Equal(t, 400, strings.Count(out, "\n"), topic)
	}
}
