package coordinator_test

import (
	"slices"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

func (s *story) start(c *command) {
	s.groupPartitions = c.number(c.option("partitions", "1"))
	s.rebalanceDelay = c.duration(c.option("rebalance-delay", "0s"))
	s.minISR = c.number(c.option("min-isr", "1"))
	for _, id := range s.image.Brokers() {
		s.brokers = append(s.brokers, openBroker(s.cluster, id, vfs.NewMem()))
	}
	s.publish()

	// The first search for a coordinator creates __groups.
	s.broker(1).FindCoordinator("any", func(_ brokerID, err error) { require.NoError(s.t, err) })
}

func (s *story) topic(c *command) {
	name, leader := c.args[0], s.broker(c.brokerID(c.option("leader", "1")))
	s.createTopic(name, c.number(c.option("partitions", "1")), func(int) []brokerID {
		return []brokerID{leader.id}
	})
	s.settle()

	records := slices.Repeat([]record.Record{{Value: []byte("x")}}, c.number(c.option("records", "0")))
	if len(records) == 0 {
		return
	}
	for id := range s.image.Topic(name).Partitions {
		s.appendRecords(partition{Topic: name, ID: id}, records, record.Encoding{}, func(err error) {
			require.NoError(s.t, err)
		})
	}
}

func (s *story) appendRecords(p partition, all []record.Record, e record.Encoding, done func(error)) {
	e.Timestamp = s.now
	batch, err := commitlog.NewBatch(record.V2, all, e, commitlog.Limits{})
	require.NoError(s.t, err)

	epoch := s.assignment(p).LeaderEpoch
	s.leader(p).node.Append(p, replica.Quorum, epoch, batch, func(_ commitlog.Appended, err error) {
		done(err)
	})
}

func (s *story) setting(c *command) {
	settings := topic.Settings(c.options)
	if len(c.args) == 0 {
		s.publish(metadata.Record{BrokerSettings: &metadata.BrokerSettingsRecord{Settings: settings}})
		return
	}
	r := &metadata.GroupSettingsRecord{Group: c.args[0], Settings: settings}
	s.publish(metadata.Record{GroupSettings: r})
}

func (s *story) electLeader(c *command) {
	s.elect(c.partition(c.args[0]), c.brokerID(c.option("leader", "0")))
}

func (s *story) breakDisk(c *command) {
	disk := s.broker(c.brokerID(c.args[0])).disk
	switch {
	case c.has("fails"):
		disk.failNextWrite()
	case c.has("corrupt"):
		disk.corrupt()
	default:
		disk.delay = c.duration(c.options["next-read"])
	}
}

func (s *story) store(c *command) {
	p := partition{Topic: coordinator.GroupsTopic}
	r := record.Record{Key: []byte(c.args[0]), Value: []byte(c.args[1])}
	s.appendRecords(p, []record.Record{r}, record.Encoding{}, func(err error) {
		require.NoError(s.t, err)
	})

	clear(s.leader(p).printed) // the record may be invalid, so do not print it
}
