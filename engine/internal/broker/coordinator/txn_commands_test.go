package coordinator_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/record"
)

type txn = transaction.Transaction

// producer is a process that uses a transactional ID.
type producer struct {
	coordinator.Producer
	transactionalID string
	bumps           bool // it takes a new epoch for each transaction (KIP-890)
	sequences       map[partition]int32
}

func (p *producer) onNewEpoch(c *command) func(coordinator.Producer, error) {
	return func(next coordinator.Producer, err error) {
		if err == nil && next != p.Producer {
			p.Producer, p.sequences = next, map[partition]int32{}
		}
		c.respond(err, "%s", describeProducer(next))
	}
}

// sender returns the producer that sends c, and the ID and epoch that the request carries.
func (s *story) sender(c *command) (*producer, coordinator.Producer) {
	require.Contains(s.t, s.producers, c.args[0])
	p := s.producers[c.args[0]]

	as := p.Producer
	if epoch, ok := c.options["epoch"]; ok {
		as.Epoch = int16(c.number(epoch))
	}
	return p, as
}

// origin returns the connection that c names, opening it at its first use.
func (s *story) origin(c *command, b *broker) coordinator.Origin {
	name, ok := c.options["connection"]
	if ok && s.connections[name] == 0 {
		s.connections[name] = b.NewConnection()
	}
	return coordinator.Origin{Connection: s.connections[name]}
}

func (s *story) initProducer(c *command) {
	p := s.producers[c.args[0]]
	if p == nil {
		p = &producer{
			Producer: transaction.Nobody, transactionalID: c.options["id"], bumps: c.has("bumps"),
		}
		s.producers[c.args[0]] = p
	}

	timeout := c.duration(c.option("timeout", "1m"))
	b := c.sendToCoordinator(p.transactionalID)
	b.BeginProducer(p.transactionalID, p.Producer, timeout, p.onNewEpoch(c))
}

func (s *story) add(c *command) {
	p, as := s.sender(c)
	b := c.sendToCoordinator(p.transactionalID)
	if p.bumps {
		b.EnlistGroup(p.transactionalID, as, c.options["group"], c.done)
		return
	}

	groups := strings.Fields(c.options["group"])
	b.AddToTransactionVia(s.origin(c, b), p.transactionalID, as, c.partitions(), groups, c.done)
}

func (s *story) produce(c *command) {
	p, as := s.sender(c)
	to, records := c.partition(c.args[1]), []record.Record{{Value: []byte(c.args[2])}}
	write := func(err error) {
		if err != nil {
			c.done(err)
			return
		}
		by := &record.Producer{ID: as.ID, Epoch: as.Epoch, BaseSequence: p.sequences[to]}
		p.sequences[to]++
		s.appendRecords(to, records, record.Encoding{Transactional: true, Producer: by}, c.done)
	}

	b := c.sendTo(s.leader(to))
	if p.bumps {
		b.EnlistPartition(p.transactionalID, as, to, slices.Values(c.partitions()), write)
		return
	}
	batch := commitlog.ProducerBatch{ID: as.ID, Epoch: as.Epoch}
	b.JoinTransaction(p.transactionalID, batch, to, write)
}

func (s *story) sendOffsets(c *command) {
	p, as := s.sender(c)
	name := c.args[1]
	b := c.sendToCoordinator(name)
	if c.has("native") {
		b.CommitPositions(name, p.transactionalID, as, s.identity(c), c.offsets, c.leaderEpochs(), c.done)
		return
	}
	b.CommitInTransaction(name, p.transactionalID, as, s.identity(c), c.notedOffsets(), c.done)
}

func (s *story) end(c *command) {
	p, as := s.sender(c)
	id, commit := p.transactionalID, c.has("commit")
	b := c.sendToCoordinator(id)

	switch wait := c.has("await-markers"); {
	case p.bumps && wait:
		b.FinishTransactionAndBump(id, as, commit, p.onNewEpoch(c))
	case p.bumps:
		b.EndTransactionAndBump(id, as, commit, p.onNewEpoch(c))
	case wait:
		b.FinishTransaction(id, as, commit, c.done)
	default:
		b.EndTransactionVia(s.origin(c, b), id, as, commit, c.done)
	}
}

// read prints the records that a read_committed consumer gets from a partition.
func (s *story) read(c *command) {
	p := c.partition(c.args[0])
	n := s.leader(p).node
	state, err := n.PartitionState(p)
	require.NoError(s.t, err)
	aborted, err := n.Aborted(p, 0, state.LastStableOffset)
	require.NoError(s.t, err)

	var values []string
	for r, err := range n.Records(p, 0) {
		require.NoError(s.t, err)
		isAborted := slices.ContainsFunc(aborted, func(t commitlog.Transaction) bool {
			return t.First <= r.Offset && r.Offset <= t.Last
		})
		if r.Key == nil && r.Offset < state.LastStableOffset && !isAborted { // a marker has a key
			values = append(values, string(r.Value))
		}
	}

	text := cmp.Or(strings.Join(values, " "), "nothing")
	if state.LastStableOffset < state.HighWatermark {
		text += ", and waits for an open transaction"
	}
	s.printf("gets %s", text)
}

func (s *story) listTransactions(c *command) {
	if len(c.args) > 0 {
		c.sendToCoordinator(c.args[0]).DescribeTransaction(c.args[0], func(t txn, err error) {
			c.respond(err, "%s", describeTransaction(t))
		})
		return
	}

	c.sendTo(s.broker(1)).Transactions(func(all map[string]txn, err error) {
		c.respond(err, "[%s]", joinEach(slices.Sorted(maps.Keys(all)), "; ", func(id string) string {
			return id + " " + string(all[id].State)
		}))
	})
}

func (s *story) oldestTransaction(c *command) {
	p := c.partition(c.args[0])
	c.sendTo(s.leader(p)).OldestTransaction(p, func(t *coordinator.OpenTransaction, err error) {
		if t == nil {
			c.respond(err, "none")
			return
		}
		c.respond(err, "producer %d, transactional ID %q", t.ProducerID, t.TransactionalID)
	})
}

func (s *story) forget(c *command) {
	c.sendToCoordinator(c.args[0]).Forget(c.args[0], c.done)
}

func (s *story) repeatMarkers(*command) {
	for _, p := range s.markers {
		s.send(p)
	}
}
