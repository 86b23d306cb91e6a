package film_test

import (
	"time"

	"logbook/engine/lab/film"
	"logbook/engine/sim"
)

// Outside a notebook, Show prints the event log and the final state.
func ExampleShow() {
	film.Show(sim.Schedule{Config: sim.Config{Controller: "manual", Acks: "quorum", Length: 2 * time.Second}, Steps: []sim.Step{
		{At: 200 * time.Millisecond, What: "produce", A: 1}, {At: 700 * time.Millisecond, What: "crash", A: 3},
	}})
	// Output:
	// 3 brokers, manual controller, acks=all
	//   0.200 s  a client sends v1 to flights/1
	//   0.212 s  broker 2 acknowledges v1, at offset 0 of flights/1
	//   0.700 s  broker 3 crashes
	//   2.000 s  all faults end
	// flights/0 at the end:
	//   broker 1  leader in epoch 0, ISR [1 2 3], high watermark 0
	//   broker 2  follower in epoch 0, ISR [1 2 3], high watermark 0
	//   broker 3  follower in epoch 0, ISR [1 2 3], high watermark 0
	// flights/1 at the end:
	//   broker 1  follower in epoch 0, ISR [1 2 3], high watermark 1  v1 (epoch 0)
	//   broker 2  leader in epoch 0, ISR [1 2 3], high watermark 1  v1 (epoch 0)
	//   broker 3  follower in epoch 0, ISR [1 2 3], high watermark 1  v1 (epoch 0)
	// routes/0 at the end:
	//   broker 1  leader in epoch 0, ISR [1 2 3], high watermark 0
	//   broker 2  follower in epoch 0, ISR [1 2 3], high watermark 0
	//   broker 3  follower in epoch 0, ISR [1 2 3], high watermark 0
}
