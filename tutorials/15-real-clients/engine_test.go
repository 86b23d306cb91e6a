package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
	"logbook/engine/lab"
	"logbook/tutorials/plug"
	"logbook/tutorials/rawkafka"
)

// nextJob returns worker 2's first record, after worker 1 has given its verdict on a and accepted b.
func nextJob(t testing.TB, verdict kgo.AckStatus) string {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"flights": 1}})
	c.Produce("flights", "a", "b")

	// A new share group starts at the end of the log, unless it is configured otherwise.
	admin := connect(c.Addrs())
	defer admin.Close()
	lab.Must(admin.Request(ctx, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}},
	}}}))

	first := connect(c.Addrs(), kgo.ShareGroup("workers"), kgo.ConsumeTopics("flights"))
	jobs := first.PollFetches(ctx).Records()
	jobs[0].Ack(verdict)
	jobs[1].Ack(kgo.AckAccept)
	lab.Check(first.FlushAcks(ctx))
	first.Close()

	c.Produce("flights", "c")
	second := connect(c.Addrs(), kgo.ShareGroup("workers"), kgo.ConsumeTopics("flights"))
	defer second.Close()
	return string(second.PollFetches(ctx).Records()[0].Value)
}

func TestL15_AReleasedRecordIsRedelivered(t *testing.T) {
	require.Equal(t, "a", nextJob(t, kgo.AckRelease))
	require.Equal(t, "c", nextJob(t, kgo.AckAccept), "control: an accepted record is not delivered again")
	require.Equal(t, "c", nextJob(t, kgo.AckReject), "control: nor is a rejected one")
}

func offsetAtAnswer(leader, topic string, timestamp int64) int64 {
	m := &rawkafka.Message{}
	m.Put("length", int32(0))
	m.Put("api_key", int16(2))
	m.Put("api_version", int16(1))
	m.Put("correlation_id", int32(7))
	m.Put("client_id", "me")
	m.Put("replica_id", int32(-1))
	m.Put("topic_count", int32(1))
	m.Put("topic", topic)
	m.Put("partition_count", int32(1))
	m.Put("partition", int32(0))
	m.Put("timestamp", timestamp)

	r := rawkafka.Send(leader, m)
	if err := r.PartitionError(); err != "NONE" {
		panic(err)
	}
	r.Int64("timestamp")
	return r.Int64("offset")
}

// Readers' copies from release 1.4 have this exercise.
func TestListOffsetsAnswer(t *testing.T) {
	require.True(t, plug.ListOffsets(offsetAtAnswer, kafkatest.Start(t, kafkatest.Options{}).Addrs()[0]).OK())
}
