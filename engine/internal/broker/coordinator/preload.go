package coordinator

// loadAll loads each partition of __groups that this broker leads, without waiting for a request. Loading starts the
// transaction timeouts, so that an abandoned transaction cannot block read_committed consumers forever after a
// failover.
func (c *shardSet) loadAll() {
	for _, p := range c.ledPartitions() {
		c.withShard(p, func(*shard, error) {}) // a failed load is retried on the next maintenance pass
	}
}
