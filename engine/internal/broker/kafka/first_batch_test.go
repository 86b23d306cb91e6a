package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/kafkatest"
)

// A running producer continues its sequence in a recreated topic, although the partition has never held a record.
func TestProducerSurvivesRecreatedTopic(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}, NoAutoCreate: true})
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12) // later versions name the topic by its ID, which changes
	producer := client(t, c, kgo.DefaultProduceTopic("t"), kgo.MaxVersions(versions), kgo.StopProducerOnDataLossDetected())
	require.NoError(t, producer.ProduceSync(t.Context(), kgo.StringRecord("old")).FirstErr())
	_, err := kadm.NewClient(client(t, c)).DeleteTopic(t.Context(), "t")
	require.NoError(t, err)
	c.CreateTopic("t", 1, nil)
	require.NoError(t, producer.ProduceSync(t.Context(), kgo.StringRecord("a"), kgo.StringRecord("b")).FirstErr())
	assert.Equal(t, []string{"a", "b"}, c.Values("t"))
}
