package quorum

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

func TestDecide(t *testing.T) {
	type ids = []replica.BrokerID
	log := func(epoch int32, end int64) controller.ReportReply {
		return controller.ReportReply{LastEpoch: epoch, LogEndOffset: end}
	}
	corrupt := controller.ReportReply{Err: "corrupt"}

	// Brokers 1 and 2 are the candidates, and only 2 is trusted. The last leader had epoch 4.
	a := replica.Assignment{Replicas: ids{1, 2, 3}, ISR: ids{1, 2}, Restarted: ids{1}, LeaderEpoch: 5}
	for name, c := range map[string]struct {
		input   electionInput
		verdict verdict
		winner  replica.BrokerID
	}{
		"trusted":  {electionInput{logs: logReports{1: log(1, 9), 2: log(1, 8)}}, electTrusted, 2},
		"starting": {electionInput{logs: logReports{2: log(1, 8)}, starting: ids{1}}, wait, 0},

		"longer":      {electionInput{logs: logReports{1: log(1, 8), 2: corrupt, 3: log(1, 9)}}, electClean, 3},
		"diverged":    {electionInput{logs: logReports{1: log(1, 8), 2: corrupt, 3: log(3, 9)}}, electClean, 1},
		"last leader": {electionInput{logs: logReports{1: log(1, 8), 2: corrupt, 3: log(4, 9)}}, electClean, 3},

		"one is down": {electionInput{logs: logReports{1: log(1, 8)}}, wait, 0},
		"setting":     {electionInput{logs: logReports{1: log(1, 8)}, allowUnclean: true}, electUnclean, 1},
		"would erase": {electionInput{logs: logReports{1: corrupt, 3: {}}, allowUnclean: true}, wait, 0},
		"forced":      {electionInput{logs: logReports{1: corrupt, 3: {}}, forced: true}, electUnclean, 3},
		"no log":      {electionInput{logs: logReports{1: corrupt}, forced: true}, noBetterLog, 0},
	} {
		c.input.assignment = a
		verdict, winner := decide(c.input)
		assert.Equal(t, c.verdict, verdict, name)
		assert.Equal(t, c.winner, winner, name)
	}
}
