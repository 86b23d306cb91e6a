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

func ExampleOldLeaderReturns() {
	film.OldLeaderReturns()
	// Output:
	// The old leader returns
	//   0.000 s  The producer sends a to broker 1 with acks=all
	//   0.020 s  Broker 1 acknowledges a at offset 0
	//   0.020 s  Record a is committed: the high watermark is 1
	//   0.200 s  Broker 1 is isolated from the other brokers
	//   0.200 s  There is no active controller, but enough brokers to elect one
	//   0.200 s  The producer sends b to broker 1 with acks=1
	//   0.200 s  Broker 1 acknowledges b at offset 1
	//   0.430 s  Broker 2 becomes the active controller
	//   0.825 s  Broker 2 becomes leader in epoch 1, with ISR [2 3]
	//   0.825 s  Record b was acknowledged with acks=1 and is lost: broker 2 became leader before it had fetched the record.
	//   1.700 s  The producer sends c to broker 2 with acks=all
	//   1.720 s  Broker 2 acknowledges c at offset 1
	//   1.720 s  Record c is committed: the high watermark is 2
	//   1.900 s  Broker 1 is reconnected
	//   1.955 s  Broker 1 truncates its log to offset 1, removing b
	//   2.005 s  The ISR changes from [2 3] to [1 2 3]
	// at the end:
	//   broker 1  follower in epoch 1, ISR [1 2 3], high watermark 2  a (epoch 0)  c (epoch 1)
	//   broker 2  leader in epoch 1, ISR [1 2 3], high watermark 2  a (epoch 0)  c (epoch 1)
	//   broker 3  follower in epoch 1, ISR [1 2 3], high watermark 2  a (epoch 0)  c (epoch 1)
}

func TestScriptsAndScenarioNamesAreChecked(t *testing.T) {
	assert.NotPanics(t, film.SlowFollower)
	assert.NotPanics(t, film.Failover)
	assert.Panics(t, func() { film.Playground("kip-1") })
}
