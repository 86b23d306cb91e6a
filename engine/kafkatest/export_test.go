package kafkatest

import "testing"

// Attach returns a cluster of other brokers, on which only instances and loads work. Its random
// numbers are those of an experiment's run with the seed.
func Attach(t testing.TB, address string, seed int) *Cluster {
	c := newCluster(t, Options{}, nil)
	c.brokers = []*broker{{kafka: address}}
	c.setSeed(seed)
	return c
}
