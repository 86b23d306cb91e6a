package metadata_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/metadata"
	"logbook/engine/topic"
)

func TestRefusedBrokerSettingSaysWhereToSetIt(t *testing.T) {
	for name, want := range map[string]string{
		"min.insync.replicas":            "LOGBOOK_MIN_IN_SYNC",
		"unclean.leader.election.enable": "set on each topic",
		"no.such.setting":                "unknown setting",
	} {
		r := metadata.BrokerSettingsRecord{Settings: topic.Settings{name: "1"}}
		assert.ErrorContains(t, r.Check(), want)
	}
}
