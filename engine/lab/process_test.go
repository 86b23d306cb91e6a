package lab_test

import (
	"net"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/lab"
)

func TestKillBrokerInANarrowTerminal(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it builds a broker")
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	// The ps command truncates its output to COLUMNS. The broker process must be recognized even in a narrow terminal.
	t.Setenv("COLUMNS", "20")
	address := lab.StartBroker("kill")
	defer lab.StopBroker("kill")
	assert.PanicsWithValue(t, `lab: the broker of "kill" is still running; call KillBroker first`, func() { lab.RestartBroker("kill") })
	lab.KillBroker("kill")
	_, err := net.Dial("tcp", address)
	assert.Error(t, err)
	assert.Equal(t, address, lab.RestartBroker("kill"))
}
