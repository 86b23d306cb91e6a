package kafkaclient

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/defaults"
	"logbook/engine/topic"
)

// requestMetadata describes the named topics, or all of them. It notes the addresses of the brokers,
// and whether they are Logbook's.
func (t *transport) requestMetadata(
	ctx context.Context, broker kmsg.Requestor, names ...string,
) (*kmsg.MetadataResponse, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.UnknownTags.Set(defaults.PartitionerTag, nil)
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	r, err := q.RequestWith(ctx, broker)
	if err != nil {
		return nil, convertError(err)
	}

	t.leaders.putBrokers(r.Brokers)
	if len(r.Topics) > 0 && r.Topics[0].ErrorCode == 0 {
		_, reported := partitionerOf(&r.Topics[0])
		t.isLogbook.Store(reported)
	}
	return r, nil
}

// partitionerOf returns the name of a topic's partitioner, which only Logbook's brokers report.
func partitionerOf(t *kmsg.MetadataResponseTopic) (name string, reported bool) {
	t.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == defaults.PartitionerTag {
			name, reported = string(value), true
		}
	})
	if name == "" {
		name = topic.Murmur2.Name()
	}
	return name, reported
}
