package coordinator

import (
	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// OffsetsTopic is the name under which Kafka clients see the internal topic __groups.
const OffsetsTopic = "__consumer_offsets"

// topicCatalog lists the topics that group members can subscribe to, under the names that Kafka clients see.
type topicCatalog struct{ image *metadata.Image }

func (t topicCatalog) Names() (out []string) {
	for _, name := range t.image.Topics() {
		if name == GroupsTopic {
			name = OffsetsTopic
		}
		if t.Count(name) > 0 {
			out = append(out, name)
		}
	}
	return out
}

func (t topicCatalog) Count(name string) int {
	if name == OffsetsTopic {
		if topic := t.image.Topic(GroupsTopic); topic != nil {
			return len(topic.Partitions)
		}
	}
	if found := t.image.Topic(name); found != nil && !topic.Reserved(name) {
		return len(found.Partitions)
	}
	return 0
}
