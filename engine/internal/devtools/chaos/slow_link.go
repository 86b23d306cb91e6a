package main

import (
	"context"
	"fmt"
	"time"

	"logbook/engine/client"
)

// slowDelay is the one-way latency of a slow link.
const slowDelay = time.Second

// slowDown delays all traffic between a broker and its peers, and checks that the broker keeps replicating.
func (t *cluster) slowDown(i int) string {
	t.proxy.slow.Store(int32(i + 1))
	defer t.proxy.slow.Store(0)
	what := fmt.Sprintf("broker %d is behind a delay of %s", i+1, slowDelay)
	// Let the delay take effect: leadership moves to other brokers, and fetches that were already in flight complete.
	time.Sleep(4 * slowDelay)
	c, err := client.New(client.Options{Brokers: t.addresses(0)})
	if err != nil {
		t.problems = append(t.problems, err)
		return what
	}
	defer c.Close()
	first := int64(-1)
	for deadline := time.Now().Add(recoveryTimeout); time.Now().Before(deadline); time.Sleep(slowDelay) {
		status, err := c.Status(context.Background(), topicName, 0)
		hasReplica := false
		for _, r := range status.Replicas {
			if int(r.Broker) != i+1 {
				continue
			}
			hasReplica = true
			switch {
			case !r.Known:
			case first < 0:
				first = r.LogEndOffset
			case r.LogEndOffset > first:
				return fmt.Sprintf("%s, and replicates from offset %d to %d", what, first, r.LogEndOffset)
			}
		}
		// Skip the check if the broker has no replica. Also skip it with fewer than 3 replicas, where one slow broker can
		// block all writes.
		if err == nil && (!hasReplica || len(status.Replicas) < 3) {
			return what
		}
	}
	t.problems = append(t.problems,
		fmt.Errorf("broker %d stopped replicating with a network delay of %s: its log end offset stayed at %d for %s", i+1, slowDelay, first, recoveryTimeout))
	return what
}
