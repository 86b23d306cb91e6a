package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/share"
	"logbook/engine/service"
)

// A share group acknowledgement succeeds only once it is durable, so that the next leader does not redeliver the
// records.
func TestShareAcknowledgementIsDurable(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.write(1, flights, "a")
	_, err := await(b, "the coordinator", func(done func(service.BrokerID, error)) { b.all[1].Coordinator().FindCoordinator("workers", done) })
	require.NoError(t, err)
	b.runUntil("the coordinator is ready", func() bool { return b.all[1].Coordinator().GroupsReady() == nil })
	acquire := func() []service.ShareFetchResult {
		got, _ := await(b, "records", func(done func([]service.ShareFetchResult, error)) {
			b.all[1].FetchShare(service.ShareFetch{
				Group: "workers", Member: "m", Partitions: []service.Partition{flights}, Limit: 10, MaxBytes: 1 << 20,
			}, func(all []service.ShareFetchResult) { done(all, nil) })
		})
		return got
	}
	acquire() // the first fetch sets the share group's start offset to the log end
	b.write(1, flights, "b")
	got := acquire()
	require.Len(t, got, 1)
	require.NoError(t, got[0].Err)
	require.Len(t, got[0].Acquired, 1)

	acknowledge := func(done func(struct{}, error)) {
		b.all[1].Acknowledge("workers", "m", flights, []share.Ack{{
			Range: got[0].Acquired[0].Range, Outcomes: []share.Outcome{share.Accept},
		}}, func(err error) { done(struct{}{}, err) })
	}
	b.disks[1].Before = diskFull("data/topics/" + coordinator.GroupsTopic)
	var r reply[struct{}]
	acknowledge(r.set)
	b.advance(30 * time.Second)
	assert.False(t, r.done > 0 && r.err == nil, "the acknowledgement succeeded without being stored")
	b.disks[1].Before = nil
}
