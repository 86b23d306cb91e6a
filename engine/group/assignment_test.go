package group_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
)

func assignment() []byte {
	a := kmsg.NewConsumerMemberAssignment()
	for name, parts := range map[string][]int32{"flights": {2, 0}, "crews": {1}} {
		t := kmsg.NewConsumerMemberAssignmentTopic()
		t.Topic, t.Partitions = name, parts
		a.Topics = append(a.Topics, t)
	}
	return a.AppendTo(nil)
}

func TestParseAssignment(t *testing.T) {
	data := assignment()
	assert.Equal(t, []group.Partition{{Topic: "crews", ID: 1}, {Topic: "flights"}, {Topic: "flights", ID: 2}}, group.ParseAssignment(data))
	for n := range 38 { // try every prefix of the encoding that ends before the user data field
		assert.Empty(t, group.ParseAssignment(data[:n]), n)
	}
}

func FuzzParseAssignment(f *testing.F) {
	f.Add(assignment())
	f.Fuzz(func(t *testing.T, data []byte) {
		assert.LessOrEqual(t, 4*len(group.ParseAssignment(data)), len(data))
	})
}
