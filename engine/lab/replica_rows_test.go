package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/cluster"
)

func TestHighWatermarkSkipsDivergedReplica(t *testing.T) {
	leader := ReplicaRow{Leader: true, Values: []string{"a", "b", "c"}, Epochs: []int32{0, 1, 1}}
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

func TestLongLogIsDrawnAroundItsChanges(t *testing.T) {
	row := func(length, newEpochAt int) (r ReplicaRow) {
		for offset := range length {
			r.Values = append(r.Values, fmt.Sprint("v", offset))
			r.Epochs = append(r.Epochs, int32(min(1, offset/newEpochAt)))
		}
		return r
	}
	leader, old := row(1000, 500), row(520, 1000)
	leader.Leader = true
	rows := []ReplicaRow{old, leader}

	l := layOutReplicas(rows, 900)
	assert.Equal(t, []int{0, folded, 499, 500, folded, 519, 520, folded, 899, 900, folded, 999}, l.columns)
	assert.Equal(t, l.x(499)+l.boxWidth, l.x(500))
	assert.Equal(t, l.x(500)+l.boxWidth+foldWidth, l.x(519))
	assert.Equal(t, l.x(999)+l.boxWidth, l.x(1000))

	svg := replicasSVG(cluster.Partition{}, rows, 900)
	assert.Equal(t, 2, strings.Count(svg, ">v519<"))
	assert.Equal(t, 1, strings.Count(svg, ">v520<"))
	assert.Equal(t, 2+4, strings.Count(svg, ">…<"))

	assert.Len(t, layOutReplicas([]ReplicaRow{row(maxUnfolded, 1000)}, 0).columns, maxUnfolded)
}
