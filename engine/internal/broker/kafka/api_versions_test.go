package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Java clients 3.3 to 3.8.0 use ApiVersions v3 and disconnect if a feature has minimum level 0.
func TestFeaturesAreReadableByOldClients(t *testing.T) {
	b := start(t, nil)
	for version := int16(0); version <= 4; version++ {
		r := b.roundTrip(kmsg.NewPtrApiVersionsRequest(), version).(*kmsg.ApiVersionsResponse)
		var supported []string
		for _, f := range r.SupportedFeatures {
			supported = append(supported, f.Name)
			assert.True(t, version >= 4 || f.MinVersion > 0, "version %d: %s has minimum level %d", version, f.Name, f.MinVersion)
		}
		if version >= 4 {
			assert.Contains(t, supported, "group.version")
		}
		if version >= 3 {
			assert.NotEmpty(t, r.FinalizedFeatures)
		}
	}
}
