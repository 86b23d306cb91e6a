package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// A per-broker setting overrides the cluster-wide default.
func TestBrokerSettings(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	change := func(c controller.BrokerSettingsChange) {
		records, err := c.Records(image)
		image, _ = applyRecords(t, image, records, err)
	}
	fast, slow := "1000", "9000"
	change(controller.BrokerSettingsChange{Settings: map[string]*string{metadata.CleanerBackoff: &slow}})
	change(controller.BrokerSettingsChange{Broker: 2, Settings: map[string]*string{metadata.CleanerBackoff: &fast}})
	one, _ := image.BrokerSetting(1, metadata.CleanerBackoff)
	two, _ := image.BrokerSetting(2, metadata.CleanerBackoff)
	assert.Equal(t, []int64{9000, 1000}, []int64{one, two})
	_, set := image.BrokerSetting(1, metadata.ReplicationRate)
	assert.False(t, set)
	again, err := new(metadata.Image).Apply(image.Records()...)
	require.NoError(t, err)
	assert.Equal(t, image.BrokerSettings(2), again.BrokerSettings(2))

	unknown, bad := &controller.BrokerError{}, &topic.SettingError{}
	_, err = controller.BrokerSettingsChange{Broker: 9}.Records(image)
	require.ErrorAs(t, err, &unknown)
	for name, v := range map[string]string{metadata.CleanerBackoff: "99", metadata.ReplicationRate: "all", "log.dirs": "/tmp"} {
		_, err := controller.BrokerSettingsChange{Settings: map[string]*string{name: &v}}.Records(image)
		require.ErrorAs(t, err, &bad, name)
	}
}
