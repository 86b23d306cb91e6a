//go:build exhaustive

package kafkaplug

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/group"
)

func TestBrokenAnswersInARealGroup(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	calls := 0
	for want, assign := range map[string]Assign{
		"more than one member": func([]group.Subscriber, map[string]int) owners {
			return owners{"a": {{Topic: "flights"}}, "c": allPartitions()}
		},
		"a member is idle": func([]group.Subscriber, map[string]int) owners { return owners{"c": allPartitions()} },
		"panic: in the leader": func([]group.Subscriber, map[string]int) owners {
			calls++
			if calls > 1 {
				panic("in the leader")
			}
			return nil
		},
	} {
		assert.Contains(t, Assignor(assign), want)
	}
}
