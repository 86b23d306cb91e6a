package service_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

func TestErrorCodes(t *testing.T) {
	b := start(t, 3, nil)
	b.createTopic("flights", 2, 2)
	leader := b.leader(1, flights)
	other := service.BrokerID(1)
	if leader == other {
		other = 2
	}
	produce := func(id service.BrokerID, p service.Partition) error {
		_, err := b.produce(id, p, "x")
		return err
	}
	fetch := func(id service.BrokerID, p service.FetchPartition) error {
		return b.fetch(id, service.Fetch{Partitions: []service.FetchPartition{p}})[0].Err
	}
	create := func(spec controller.TopicSpec) error {
		_, err := await(b, "a response", func(done func(*metadata.Topic, error)) { b.all[1].CreateTopic(spec, done) })
		return err
	}
	_, err := await(b, "a coordinator", func(done func(service.BrokerID, error)) { b.all[1].Coordinator().FindCoordinator("dashboards", done) })
	if err != nil { // the first lookup can fail while the internal __groups topic is being created
		b.runUntil("the coordinator is ready", func() bool { return len(b.queue) == 0 })
	}
	ask := func(name string, r group.Request) error {
		_, err := await(b, "a response", func(done func(coordinator.GroupReply, error)) { b.all[1].Coordinator().Group(name, r, done) })
		return err
	}
	for name, c := range map[string]struct {
		err  error
		want failure.Code
	}{
		"produce to no topic":          {produce(1, service.Partition{Topic: "trains"}), failure.UnknownTopic},
		"produce to no partition":      {produce(1, service.Partition{Topic: "flights", ID: 2}), failure.UnknownPartition},
		"produce to partition -2":      {produce(1, service.Partition{Topic: "flights", ID: -2}), failure.UnknownPartition},
		"produce to a follower":        {produce(other, flights), failure.NotLeader},
		"produce to an internal topic": {produce(1, service.Partition{Topic: coordinator.GroupsTopic}), failure.BadRequest},
		"fetch no topic":               {fetch(1, service.FetchPartition{Partition: service.Partition{Topic: "trains"}}), failure.UnknownTopic},
		"fetch from a follower":        {fetch(other, service.FetchPartition{Partition: flights}), failure.NotLeader},
		"fetch beyond the end":         {fetch(leader, service.FetchPartition{Partition: flights, Offset: 9}), failure.OutOfRange},
		"fetch below zero":             {fetch(leader, service.FetchPartition{Partition: flights, Offset: -1}), failure.OutOfRange},
		"a topic twice":                {create(controller.TopicSpec{Name: "flights", Partitions: 1}), failure.TopicExists},
		"a topic with a bad name":      {create(controller.TopicSpec{Name: "../up", Partitions: 1}), failure.BadRequest},
		"negative partition count":     {create(controller.TopicSpec{Name: "none", Partitions: -1}), failure.BadRequest},
		"more replicas than brokers":   {create(controller.TopicSpec{Name: "wide", Partitions: 1, Replication: 4}), failure.BadRequest},
		"a group with a bad name":      {ask("a\nb", group.Request{Kind: group.Heartbeat}), failure.BadRequest},
		"a member of no group":         {ask("dashboards", group.Request{Kind: group.Heartbeat, Member: "m"}), failure.UnknownMember},
	} {
		assert.Equal(t, c.want, requireFailure(t, c.err).Code, "%s: %v", name, c.err)
	}
	assert.EqualValues(t, leader, requireFailure(t, produce(other, flights)).Leader, "the error names the leader")
	e := requireFailure(t, fetch(leader, service.FetchPartition{Partition: flights, Offset: 9}))
	assert.Equal(t, []int64{0, 0}, []int64{e.LogStartOffset, e.LogEndOffset}, "the error has the valid range")
	require.NotContains(t, b.all[1].Image().Topics(), "none")
}
