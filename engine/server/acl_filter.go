package server

import (
	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/wire"
)

// DescribeGroupFor describes a consumer group, omitting the topics for which the caller lacks Describe permission.
func (b *Server) DescribeGroupFor(caller access.Caller, name string, done func(wire.DescribeGroupReply, error)) {
	b.service.Coordinator().DescribeGroup(name, func(d coordinator.GroupDescription, err error) {
		done(toWireGroup(name, b.service.Access().VisibleTo(caller).Group(d)), err)
	})
}

// hiddenTopic replaces the name of a topic that the caller may not describe. It is not a valid topic name.
const hiddenTopic = "(hidden)"

// ClusterFor describes the cluster's health. If the caller lacks Describe permission for a topic, the topic's name is
// replaced by "(hidden)". Its partitions are still listed, so that an unhealthy cluster never looks healthy.
func (b *Server) ClusterFor(caller access.Caller, q wire.DescribeCluster, done func(wire.ClusterReply)) {
	visible := b.service.Access().VisibleTo(caller)
	redact := func(name *string) {
		if !visible.Topic(*name) {
			*name = hiddenTopic
		}
	}
	b.Cluster(func(r wire.ClusterReply) {
		for _, partitions := range [][]wire.TopicPartition{r.Leaderless, r.UnderReplicated, r.UnderMinISR, r.FailedLeaders} {
			for i := range partitions {
				redact(&partitions[i].Topic)
			}
		}
		for i := range r.Moving {
			redact(&r.Moving[i].Topic)
		}
		if q.Storage {
			r.Storage = new(b.Storage())
			for i := range r.Storage.Replicas {
				redact(&r.Storage.Replicas[i].Topic)
			}
		}
		done(r)
	})
}
