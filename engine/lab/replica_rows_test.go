package lab

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/cluster"
)

func TestHighWatermarkSkipsDivergedReplica(t *testing.T) {
	leader := ReplicaRow{ReplicaStatus: cluster.ReplicaStatus{Leader: true}, Values: []string{"a", "b", "c"}, Epochs: []int32{0, 1, 1}}
	for _, tc := range []struct {
		name, values                  string
		epochs                        []int32
		rowsWithLine, divergedRecords int
	}{
		{"identical", "a b c", []int32{0, 1, 1}, 2, 0},
		{"lagging", "a", []int32{0}, 2, 0},
		{"different value", "a x y", []int32{0, 1, 1}, 1, 2},
		{"same value from another epoch", "a b", []int32{0, 0}, 1, 1},
		{"diverged above the high watermark", "a b x", []int32{0, 1, 1}, 2, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			follower := ReplicaRow{Values: strings.Fields(tc.values), Epochs: tc.epochs}
			svg := replicasSVG(cluster.Partition{Topic: "flights"}, []ReplicaRow{follower, leader}, 2)
			assert.Equal(t, tc.rowsWithLine, strings.Count(svg, "<line "))
			assert.Equal(t, tc.divergedRecords, strings.Count(svg, "stroke-dasharray"))
		})
	}
}

func TestReplicasText(t *testing.T) {
	rows := []ReplicaRow{
		{cluster.ReplicaStatus{Broker: 1, Leader: true}, []string{"a", "c\n"}, []int32{0, 1}, "leader"},
		{cluster.ReplicaStatus{Broker: 2}, []string{"a", "b"}, nil, "down"},
	}
	assert.Equal(t, `replicas of flights/3
broker 1  leader  0:a  1:"c\n" (epoch 1)
broker 2  down    0:a  1:b  diverged at 1
high watermark 2`, replicasText(cluster.Partition{Topic: "flights", ID: 3}, rows, 2))
}

func TestEpochsOfOneColorAreNamed(t *testing.T) {
	rows := []ReplicaRow{{Values: []string{"a", "b", "c"}, Epochs: []int32{0, 1, 8}}}
	svg := replicasSVG(cluster.Partition{}, rows, 0)
	for _, want := range []string{">a (epoch 0)<", ">b<", ">c (epoch 8)<"} {
		assert.Contains(t, svg, want)
	}
}
