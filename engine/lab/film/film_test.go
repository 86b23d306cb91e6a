package film_test

import (
	"time"

	"logbook/engine/lab/film"
	"logbook/engine/sim"
)

// Outside a notebook, Show prints the event log.
func ExampleShow() {
	film.Show(sim.Schedule{Config: sim.Config{Controller: "manual", Acks: "quorum", Length: 2 * time.Second}, Steps: []sim.Step{
		{At: 200 * time.Millisecond, What: "produce", A: 1}, {At: 700 * time.Millisecond, What: "crash", A: 3},
	}})
	// Output:
	//   0.200 s  a client sends v1 to flights/1
	//   0.212 s  broker 2 acknowledges v1, at offset 0 of flights/1
	//   0.700 s  broker 3 crashes
	//   2.000 s  all faults end
}
