package stage_test

import (
	"fmt"
	"log"

	"logbook/engine/lab/stage"
	"logbook/engine/replica"
)

// A leader that is cut off still acknowledges a write with acks=1. When it returns after the
// failover, it truncates that record.
func Example() {
	s := stage.Open(stage.Options{})
	s.CreateTopic("flights", 1, 3)
	p := stage.Partition{Topic: "flights"}
	write := func(leader stage.BrokerID, acks replica.Acks, value string) {
		_, _, err := s.Produce(leader, p, acks, value)
		if err != nil {
			log.Fatal(err)
		}
	}

	old := s.Leader(p)
	write(old, stage.AcksAll, "boarding")

	s.Cut(old)
	write(old, stage.AcksLeader, "delayed")
	write(s.UntilLed(p, old), stage.AcksAll, "departed")
	fmt.Println("cut off:", s.Held(old, p))

	s.Heal()
	s.UntilInSync(p, 3)
	fmt.Println("healed: ", s.Held(old, p))
	// Output:
	// cut off: [boarding delayed]
	// healed:  [boarding departed]
}
