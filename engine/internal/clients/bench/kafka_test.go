package bench

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

func TestKafkaAcks(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{})
	for acks, want := range map[string]kgo.Acks{"leader": kgo.LeaderAck(), "quorum": kgo.AllISRAcks()} {
		b, err := NewKafka([]string{c.Bootstrap()}, acks, time.Minute, nil)
		require.NoError(t, err)
		assert.Equal(t, want, b.(*kafkaBroker).c.OptValue(kgo.RequiredAcks))
		b.Close()
	}
}
