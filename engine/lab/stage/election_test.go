package stage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/service"
)

// appendOn stores records on a leader, without waiting for its followers.
func (d *drill) appendOn(id BrokerID, values ...string) {
	for _, value := range values {
		batch, err := d.Service(id).NewBatch([]record.Record{{Value: []byte(value)}})
		require.NoError(d.t, err)
		q := service.Produce{Topic: "orders", Acks: new(AcksLeader), Batch: batch}
		require.NoError(d.t, d.call(func(d *drill, done func(error)) {
			d.Service(id).Produce(q, func(_ service.Produced, err error) { done(err) })
		}))
	}
}

// As in figure 8 of the Raft paper, a record is committed by a later leader, which writes nothing
// itself. A leader from between the two has a log that ends in a higher epoch, and lacks the record.
func TestDivergedReplicaLosesToIntactCandidates(t *testing.T) {
	d := newDrill(t, "flush", "rf3")
	sever := func(a, b BrokerID) {
		d.cut[[2]BrokerID{a, b}] = true
		d.cut[[2]BrokerID{b, a}] = true
	}

	sever(3, 2)
	sever(3, 4)
	d.appendOn(2, "committed later")
	d.Advance(10 * time.Millisecond)
	d.shutDown(2)
	d.Until(func() bool { return d.Leader(drillPartition) == 3 })
	d.appendOn(3, "diverged", "diverged")
	d.shutDown(3)

	d.Heal()
	d.Start(2)
	d.Advance(2 * time.Second)
	want, _ := d.consume()
	require.Contains(t, want, "committed later")

	for _, b := range d.brokers {
		d.KillProcess(b.id)
	}
	for _, b := range d.brokers {
		d.Start(b.id)
	}
	d.Advance(3 * time.Second)
	got, _ := d.consume()
	assert.Equal(t, want, got)
}
