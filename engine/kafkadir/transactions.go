package kafkadir

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/transaction"
)

// transactionsTopic is the state log of Kafka's transaction coordinator.
const transactionsTopic = "__transaction_state"

// txnStateCodes maps transaction states to their encoding in transactionsTopic.
var txnStateCodes = map[transaction.State]byte{
	transaction.Ongoing: 1, transaction.PrepareCommit: 2, transaction.PrepareAbort: 3, transaction.CompleteCommit: 4, transaction.CompleteAbort: 5,
}

// readUnfinished returns the ongoing and prepared transactions, by transactional ID.
func (d *Directory) readUnfinished() (map[string]transaction.Transaction, error) {
	out := map[string]transaction.Transaction{}
	for _, t := range d.Topics {
		if t.Name != transactionsTopic {
			continue
		}
		for _, p := range t.Partitions {
			l, err := p.Open()
			if _, none := errors.AsType[*commitlog.NotALogError](err); none {
				continue
			}
			if err != nil {
				return nil, err
			}
			for r, err := range l.Records(l.StartOffset()) {
				if err != nil {
					return nil, errors.Join(err, l.Close())
				}
				id, t, ok := readTransaction(r)
				if !ok {
					continue
				}
				if out[id] = t; !slices.Contains([]transaction.State{transaction.Ongoing, transaction.PrepareCommit, transaction.PrepareAbort}, t.State) {
					delete(out, id)
				}
			}
			if err := l.Close(); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// Committing returns the IDs of producers whose transaction is in PrepareCommit: committed, but possibly without all
// markers written. It fails if __transaction_state cannot be read.
func (d *Directory) Committing() (map[int64]bool, error) {
	open, err := d.readUnfinished()
	out := map[int64]bool{}
	for _, t := range open {
		if t.State == transaction.PrepareCommit {
			out[t.Producer.ID] = true
		}
	}
	return out, err
}

func readTransaction(r record.Record) (id string, t transaction.Transaction, ok bool) {
	key, f := decoder{rest: r.Key}, decoder{rest: r.Value}
	key.bytes(2) // skip the key and value versions
	f.bytes(2)
	id = key.legacyString()
	t.Producer.ID = int64(binary.BigEndian.Uint64(f.bytes(8)))
	t.Producer.Epoch = int16(binary.BigEndian.Uint16(f.bytes(2)))
	t.Timeout = time.Duration(f.int32()) * time.Millisecond
	state := f.bytes(1)[0]
	for name, b := range txnStateCodes {
		if b == state {
			t.State = name
		}
	}
	return id, t, key.err == nil && (f.err == nil || r.Value == nil)
}

// endTransactions ends the transactions that were open when Kafka stopped, so that they do not block read_committed
// consumers. It commits those in PrepareCommit and aborts the rest.
//
// It updates only __consumer_offsets and __transaction_state. User topics already got their markers when Logbook took
// over their partitions.
func (k *Keeper) endTransactions(now time.Time) error {
	if len(k.unfinished) == 0 {
		return nil
	}
	if t := k.dir.kraft.byName(offsetsTopic); t != nil {
		for p := range t.epochs {
			l, err := k.openLog(partitionPath{topic: offsetsTopic, partition: int(p)})
			if err != nil {
				return err
			}
			if err := k.writeMarkers(l, now); err != nil {
				return err
			}
		}
	}
	for id, t := range k.unfinished {
		t.Partitions, t.Changed = nil, now
		if t.State == transaction.PrepareCommit {
			t.State = transaction.CompleteCommit
		} else {
			t.State = transaction.CompleteAbort
		}
		k.unfinished[id] = t
	}
	return k.saveTransactions(k.unfinished)
}

// writeMarkers ends each open transaction in a partition with a commit or abort marker.
func (k *Keeper) writeMarkers(l *commitlog.Log, now time.Time) error {
	open, err := l.OpenTransactions()
	if err != nil {
		return err
	}
	for _, t := range open {
		in, err := l.NewReader(t.First)
		if err != nil {
			return err
		}
		f, err := in.Next()
		if err != nil {
			return cmp.Or(err, io.ErrUnexpectedEOF)
		}
		m := record.Marker{ProducerID: t.ProducerID, ProducerEpoch: f.ProducerEpoch}
		for _, u := range k.unfinished {
			m.Commit = m.Commit || u.Producer.ID == t.ProducerID && u.State == transaction.PrepareCommit
		}
		b, err := commitlog.NewMarker(m, now)
		if err != nil {
			return err
		}
		p, err := l.Begin(b)
		if err != nil {
			return err
		}
		if _, err := p.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// SaveTransactions writes the unfinished transactions to __transaction_state, so that Kafka can complete them or time
// them out when it restarts. The map is keyed by transactional ID. It fails if Kafka's logs cannot be opened or
// written.
func (k *Keeper) SaveTransactions(all map[string]transaction.Transaction) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.saveTransactions(maps.Collect(func(yield func(string, transaction.Transaction) bool) {
		for id, t := range all {
			if (t.State == transaction.Ongoing || t.Ending()) && !yield(id, t) {
				return
			}
		}
	}))
}

func (k *Keeper) saveTransactions(all map[string]transaction.Transaction) error {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		t := all[id]
		n, err := k.ensureInternalTopic(transactionsTopic)
		if err != nil {
			return err
		}
		partitions := slices.Clone(t.Partitions)
		if len(t.Groups) > 0 {
			of, err := k.ensureInternalTopic(offsetsTopic)
			if err != nil {
				return err
			}
			for _, g := range t.Groups {
				partitions = append(partitions, node.Partition{Topic: offsetsTopic, ID: coordinatorPartition(g, of)})
			}
		}
		be := binary.BigEndian
		v := be.AppendUint64([]byte{0, 0}, uint64(t.Producer.ID))
		v = be.AppendUint32(be.AppendUint16(v, uint16(t.Producer.Epoch)), uint32(t.Timeout.Milliseconds()))
		v = be.AppendUint32(append(v, txnStateCodes[t.State]), uint32(len(partitions)))
		for _, p := range partitions {
			v = be.AppendUint32(be.AppendUint32(appendLegacyString(v, p.Topic), 1), uint32(p.ID))
		}
		began := int64(-1)
		if !t.Began.IsZero() {
			began = t.Began.UnixMilli()
		}
		v = be.AppendUint64(be.AppendUint64(v, uint64(t.Changed.UnixMilli())), uint64(began))
		if err := k.append(transactionsTopic, coordinatorPartition(id, n), []record.Record{{Key: appendLegacyString([]byte{0, 0}, id), Value: v}}); err != nil {
			return err
		}
	}
	return nil
}
