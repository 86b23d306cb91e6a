package daemon

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/server"
)

// If two listeners are given the same port, the error names both settings.
func TestSettingsThatShareAPort(t *testing.T) {
	s := server.DefaultSettings()
	assert.Empty(t, describePortConflict(s, s.Port))
	s.Port = s.BrokerPort
	assert.Equal(t, "; LOGBOOK_BROKER_PORT and LOGBOOK_PORT are both 9400", describePortConflict(s, s.Port))
	s.Port, s.BrokerPort = 0, 0
	assert.Empty(t, describePortConflict(s, 0), "port 0 never conflicts")
}
