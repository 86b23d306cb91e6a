package service

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Consecutive requests of one kind share a call, and none overtakes a request of another kind.
func TestReplicaQueueBatchesInOrder(t *testing.T) {
	var calls []string
	var drain func()
	var q replicaQueue
	q.Run = func(f func()) bool { drain = f; return true }
	q.create = func(all ...Partition) []error {
		calls = append(calls, fmt.Sprint("create ", len(all)))
		return make([]error, len(all))
	}
	p := []Partition{{Topic: "t"}}
	create := func() { q.Create(p, func(error) {}) }
	other := func() { q.Do(p, func() { calls = append(calls, "other") }) }
	remove := func() {
		q.Remove(p, func(all []Partition) { calls = append(calls, fmt.Sprint("remove ", len(all))) })
	}

	for _, request := range []func(){remove, remove, create, create, remove, create, remove, other, remove} {
		request()
	}
	drain()
	assert.Equal(t, []string{"remove 2", "create 2", "remove 1", "create 1", "remove 1", "other", "remove 1"}, calls)

	calls = nil
	remove()
	assert.True(t, q.Pending(p[0]))
	drain()
	assert.Equal(t, []string{"remove 1"}, calls)
	assert.False(t, q.Pending(p[0]))
}
