package datacompat_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"logbook/engine/server"
	"logbook/engine/server/servertest"
)

// The topic's retention was one hour, and then turned off. The directory "restored" has the metadata
// log from before that change.
func TestRelease16MetadataMark(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := unpack(t, "RELEASE-1.6")

		_, c := g.serve(t, "single", 1, func(*server.Config) {})
		var values []string
		for _, r := range readTopic(t, c.Stream(), "flights") {
			values = append(values, string(r.Value))
		}
		assert.Equal(t, numbered("flight-", 3), values)

		_, err := servertest.StartInMemory(g.path("restored"), 1, func(*server.Config) {})
		assert.ErrorContains(t, err, "but had reached offset 4")
	})
}
