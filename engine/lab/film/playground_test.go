package film_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab/film"
)

func ExamplePlayground() {
	film.Playground("sandbox")
	// Output:
	// Playground: sandbox
	// broker 1, leader:  a (epoch 0)
	// broker 2, follower:  a (epoch 0)
	// broker 3, follower:  a (epoch 0)
}

func TestUnknownScenarioPanics(t *testing.T) {
	assert.Panics(t, func() { film.Playground("kip-1") })
}
