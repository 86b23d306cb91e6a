package playground

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"

	"logbook/engine/internal/broker/kafka"
)

func TestErrorNamesMatchTheKafkaProtocol(t *testing.T) {
	current := strings.NewReplacer("NOT_LEADER_FOR_PARTITION", notLeader) // Kafka renamed this error
	for code, name := range namesByCode {
		assert.Equal(t, current.Replace(kafka.ErrorName(code)), name)
	}
	for number, name := range namesByNumber {
		assert.Equal(t, current.Replace(kerr.TypedErrorForCode(int16(number)).Message), name)
	}
}
