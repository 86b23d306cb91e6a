package kafkadir

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/node"
	"logbook/engine/record"
)

// transactionsTopic is the state log of Kafka's transaction coordinator.
const transactionsTopic = "__transaction_state"

// txnStateCodes maps transaction states to their encoding in transactionsTopic.
var txnStateCodes = map[transaction.State]byte{
	transaction.Ongoing: 1, transaction.PrepareCommit: 2, transaction.PrepareAbort: 3, transaction.CompleteCommit: 4, transaction.CompleteAbort: 5,
}

// storedTransaction is the latest __transaction_state record of a transactional ID.
type storedTransaction struct {
	transaction.Transaction
	// byLogbook is true if Logbook saved the transaction when it stopped, and Kafka has not run since.
	byLogbook bool
}

func isUnfinished(t transaction.Transaction) bool {
	return t.State == transaction.Ongoing || t.Ending()
}

// savedHeader returns the record header of the transactions that Logbook saves. Its value is the leader epoch of the
// metadata log, which rises whenever Kafka starts.
func (d *Directory) savedHeader() record.Header {
	return record.Header{Key: logbookHeader, Value: binary.BigEndian.AppendUint32(nil, uint32(d.kraft.epoch))}
}

// readTransactions returns the state of each transactional ID.
func (d *Directory) readTransactions() (map[string]storedTransaction, error) {
	out, saved := map[string]storedTransaction{}, d.savedHeader()
	isSaved := func(h record.Header) bool { return h.Key == saved.Key && bytes.Equal(h.Value, saved.Value) }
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
				switch id, t, ok := readTransaction(r); {
				case ok && r.Value == nil:
					delete(out, id)
				case ok:
					out[id] = storedTransaction{t, slices.ContainsFunc(r.Headers, isSaved)}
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
	all, err := d.readTransactions()
	out := map[int64]bool{}
	for _, t := range all {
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

// leftByKafka returns the unfinished transactions that Logbook's coordinator cannot complete, by transactional ID.
func (k *WriteBack) leftByKafka() map[string]transaction.Transaction {
	out := map[string]transaction.Transaction{}
	for id, t := range k.transactions {
		if isUnfinished(t.Transaction) && (!t.byLogbook || !k.hasCoordinator) {
			out[id] = t.Transaction
		}
	}
	return out
}

// endTransactions ends the transactions that were open when Kafka stopped, so that they do not block read_committed
// consumers. It commits those in PrepareCommit and aborts the rest.
//
// It updates only __consumer_offsets and __transaction_state. User topics already got their markers when Logbook took
// over their partitions.
func (k *WriteBack) endTransactions(now time.Time) error {
	unfinished := k.leftByKafka()
	if len(unfinished) == 0 {
		return nil
	}
	if t := k.dir.kraft.byName(offsetsTopic); t != nil {
		for p := range t.epochs {
			l, err := k.openLog(partitionPath{topic: offsetsTopic, partition: int(p)})
			if err != nil {
				return err
			}
			if err := k.writeMarkers(node.Partition{Topic: offsetsTopic, ID: int(p)}, l, now); err != nil {
				return err
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(unfinished)) {
		t := unfinished[id]
		if t.State == transaction.Ongoing && t.Producer.Epoch < math.MaxInt16 {
			t.Producer.Epoch++ // fence the producer, which could otherwise commit the rest of its transaction on Kafka
		}
		t.Changed = now
		if t.State == transaction.PrepareCommit {
			t.State = transaction.CompleteCommit
		} else {
			t.State = transaction.CompleteAbort
		}
		if err := k.writeTransaction(id, storedTransaction{Transaction: t}); err != nil {
			return err
		}
	}
	return nil
}

// writeMarkers ends the open transactions in a partition with a commit or abort marker. It adds those that may belong
// to Logbook's coordinator to k.undecided instead.
func (k *WriteBack) writeMarkers(p node.Partition, l *commitlog.Log, now time.Time) error {
	open, err := l.OpenTransactions()
	if err != nil || len(open) == 0 {
		return err
	}
	states := map[int64]transaction.State{}
	for _, t := range k.leftByKafka() {
		states[t.Producer.ID] = t.State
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
		state, known := states[t.ProducerID]
		m := record.Marker{ProducerID: t.ProducerID, ProducerEpoch: f.ProducerEpoch, Commit: state == transaction.PrepareCommit}
		if !known && k.hasCoordinator && p.Topic != offsetsTopic {
			k.undecided[p] = append(k.undecided[p], m)
			continue
		}
		b, err := commitlog.NewMarker(m, now)
		if err != nil {
			return err
		}
		pending, err := l.Begin(b)
		if err != nil {
			return err
		}
		if _, err := pending.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// StaleTransactions compares the transactions of Logbook's coordinator, by transactional ID, with Kafka's files. Before
// it serves clients, the broker must forget the returned IDs, whose producers Kafka has coordinated since. It must also
// write the returned abort markers, whose transactions no coordinator would end.
func (k *WriteBack) StaleTransactions(own map[string]transaction.Transaction) (ids []string, aborts map[node.Partition][]record.Marker) {
	k.mu.Lock()
	defer k.mu.Unlock()
	live := map[int64][]node.Partition{} // by producer ID
	for _, id := range slices.Sorted(maps.Keys(own)) {
		t := own[id]
		if stored, ok := k.transactions[id]; ok && !stored.byLogbook && stored.Producer.ID == t.Producer.ID {
			ids = append(ids, id)
		} else if isUnfinished(t) {
			live[t.Producer.ID] = t.Partitions
		}
	}
	aborts = map[node.Partition][]record.Marker{}
	for p, markers := range k.undecided {
		for _, m := range markers {
			if !slices.Contains(live[m.ProducerID], p) {
				aborts[p] = append(aborts[p], m)
			}
		}
	}
	return ids, aborts
}

// SaveTransactions writes the unfinished transactions to __transaction_state, so that Kafka can complete them or time
// them out when it restarts, and removes those that it wrote earlier and that have finished. The map is keyed by
// transactional ID. It fails if Kafka's logs cannot be opened or written.
//
// Kafka does not get the offsets that a transaction is about to commit, so it is told to abort such a transaction.
func (k *WriteBack) SaveTransactions(all map[string]transaction.Transaction) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	changes := map[string]storedTransaction{}
	for id, t := range k.transactions {
		if t.byLogbook {
			changes[id] = storedTransaction{}
		}
	}
	now := time.Now()
	for id, t := range all {
		if t.State == transaction.Ongoing && (len(t.Groups) > 0 || !now.Before(t.Deadline())) {
			t = t.Expire(t.Deadline())
			t.Changed = now
		}
		if isUnfinished(t) {
			changes[id] = storedTransaction{t, true}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(changes)) {
		if err := k.writeTransaction(id, changes[id]); err != nil {
			return err
		}
	}
	return nil
}

// writeTransaction appends the state of a transactional ID to __transaction_state. The zero state yields a tombstone.
func (k *WriteBack) writeTransaction(id string, t storedTransaction) error {
	n, err := k.ensureInternalTopic(transactionsTopic)
	if err != nil {
		return err
	}
	partitions := slices.Clone(t.Partitions)
	for _, g := range t.Groups {
		of, err := k.ensureInternalTopic(offsetsTopic)
		if err != nil {
			return err
		}
		partitions = append(partitions, node.Partition{Topic: offsetsTopic, ID: coordinatorPartition(g, of)})
	}
	r := record.Record{Key: appendLegacyString([]byte{0, 0}, id)}
	if t.State != "" {
		r.Value = encodeTransaction(t.Transaction, partitions)
	}
	if t.byLogbook {
		r.Headers = []record.Header{k.dir.savedHeader()}
	}
	if err := k.append(transactionsTopic, coordinatorPartition(id, n), []record.Record{r}); err != nil {
		return err
	}
	k.transactions[id] = t
	if t.State == "" {
		delete(k.transactions, id)
	}
	return nil
}

// encodeTransaction encodes version 0 of Kafka's TransactionLogValue.
func encodeTransaction(t transaction.Transaction, partitions []node.Partition) []byte {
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
	return be.AppendUint64(be.AppendUint64(v, uint64(t.Changed.UnixMilli())), uint64(began))
}
