package lesson

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

// Readers copy the lesson's programs, so they must also handle faults that no cell shows.

func TestL18_AFetchErrorStopsTheProgram(t *testing.T) {
	programs := map[string]func(*kafkatest.Cluster, bool){
		"plain":         plain,
		"transactional": transactional,
	}
	for name, program := range programs {
		t.Run(name, func(t *testing.T) {
			const denied = "TOPIC_AUTHORIZATION_FAILED"
			c := start(t)
			c.Produce("flights", "DTW")
			c.FailRequests(kafkatest.Requests{Type: "Fetch", Topic: "flights"}, denied)

			defer func() { require.Contains(t, fmt.Sprint(recover()), denied) }()
			program(c, false)
		})
	}
}

func TestL18_AnAbortedTransactionIsRepeated(t *testing.T) {
	c := start(t)
	c.Produce("flights", "DTW", "ATL")
	c.FailRequests(kafkatest.Requests{Type: "TxnOffsetCommit"}, "ILLEGAL_GENERATION")

	transactional(c, false)

	require.Zero(t, c.PendingFaults())
	require.Equal(t, []string{"late: DTW", "late: ATL"}, c.Values("alerts"))
}

func TestL18_ALostGroupSessionIsSurvived(t *testing.T) {
	c := start(t)
	c.Produce("flights", "DTW", "ATL")
	c.FailRequests(kafkatest.Requests{Type: "Heartbeat"}, "UNKNOWN_MEMBER_ID")

	transactional(c, false)

	require.Zero(t, c.PendingFaults())
	require.Equal(t, []string{"late: DTW", "late: ATL"}, c.Values("alerts"))
}
