package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
	"logbook/engine/lab"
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
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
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
