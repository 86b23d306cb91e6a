package engine_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/controller"
	"logbook/engine/service"
)

// An engine ignores LOGBOOK_BROKER_ID, so the error must not advise setting it.
func TestOpenDirectoryOfAnotherBroker(t *testing.T) {
	dir := t.TempDir()
	s, err := service.Open(service.Config{ID: 2, Data: dir, Controller: "manual"})
	require.NoError(t, err)
	require.NoError(t, s.Close())

	_, err = engine.Open(dir, engine.Options{})
	require.ErrorAs(t, err, new(*controller.OtherBrokerError))
	assert.ErrorContains(t, err, "start that broker")
	assert.NotContains(t, err.Error(), "LOGBOOK_BROKER_ID")
}
