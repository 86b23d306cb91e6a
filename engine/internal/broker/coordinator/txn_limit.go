package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
)

const (
	// maxTransactional is the maximum number of transactional ids per partition of __groups.
	maxTransactional = 100_000
	// minIdle is how long a transactional id must be unused before it can be evicted to make room for new ids. Without
	// eviction, an application that never reuses its ids could fill the coordinator and lock out new producers.
	minIdle = time.Hour
	// evictionBatch is the maximum number of idle transactional ids evicted at a time, oldest first.
	evictionBatch = 1000
)

var errTooManyTransactional = fault.New(failure.BadRequest, fault.PolicyViolation,
	fmt.Sprintf("the coordinator has reached its limit of %d transactional ids in use within an hour; reuse ids or retry later", maxTransactional))

// reserveTransactionalID makes room for a new transactional id, evicting idle ids if the limit is reached. It fails if
// there is still no room.
func (sh *shard) reserveTransactionalID(id string) error {
	full := func() bool { return len(sh.producers)-sh.evicting >= maxTransactional }
	if now := sh.s.now(); full() && !now.Before(sh.nextEviction) {
		sh.evictIdleProducers(now)
	}
	if full() {
		sh.s.logger.Warn("transactional id rejected: too many ids", "transactional_id", id, "partition", sh.p, "limit", maxTransactional)
		return errTooManyTransactional
	}
	return nil
}

func (sh *shard) evictIdleProducers(now time.Time) {
	var idle []*txnEntry
	for _, x := range sh.producers {
		if !x.busy && x.current.State != transaction.Ongoing && !x.current.Ending() && now.Sub(x.current.Changed) >= minIdle {
			idle = append(idle, x)
		}
	}
	if len(idle) < evictionBatch {
		sh.nextEviction = now.Add(time.Second) // scan for idle ids at most once per second
	}
	slices.SortFunc(idle, func(a, b *txnEntry) int {
		return cmp.Or(a.current.Changed.Compare(b.current.Changed), cmp.Compare(a.id, b.id))
	})
	idle = idle[:min(len(idle), evictionBatch)]
	for _, x := range idle {
		sh.evicting++
		x.transition(transaction.Transaction{}, func(error) { sh.evicting-- })
	}
	if len(idle) > 0 {
		sh.s.logger.Warn("idle transactional ids expired early: too many ids", "expired", len(idle), "partition", sh.p, "limit", maxTransactional)
	}
}
