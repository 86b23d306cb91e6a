package spelling

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDistance(t *testing.T) {
	for typed, want := range map[string]int{
		"topic": 0, "topics": 1, "topc": 1, "tópic": 1, "tpoic": 1, "tpoci": 2, "": 5,
	} {
		assert.Equal(t, want, Distance(typed, "topic"), typed)
		assert.Equal(t, want, Distance("topic", typed), typed)
	}
}
