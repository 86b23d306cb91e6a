package kafka_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// workload writes TestDelivery's log, and adds each acknowledgement to the model. Its producers
// take turns, so their transactions overlap.
type workload struct {
	*model
	t         *testing.T
	rng       *rand.Rand
	producers []*producer
	inner     []position // records that are not the first of their batch
}

type producer struct {
	*kgo.Client
	kind string
	open []*acknowledged // the records of the open transaction
}

func newWorkload(t *testing.T, c *kafkatest.Cluster, m *model, rng *rand.Rand) *workload {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}

	w := &workload{model: m, t: t, rng: rng}
	for i, kind := range m.Producers {
		opts := []kgo.Opt{
			kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchCompression(codecs[m.Codec]), kgo.ManualFlushing(),
		}
		switch kind {
		case "plain":
			opts = append(opts, kgo.DisableIdempotentWrite())
		case "transactional":
			opts = append(opts, kgo.TransactionalID(fmt.Sprint(i)), kgo.TransactionTimeout(10*time.Minute))
		}
		w.producers = append(w.producers, &producer{Client: client(t, c, opts...), kind: kind})
	}
	return w
}

func (w *workload) write(batches int) {
	for range batches {
		p := pick(w.rng, w.producers...)
		w.send(p, w.drawBatch()...)
		if w.rng.IntN(3) == 0 {
			w.endTransaction(p, pick(w.rng, kgo.TryCommit, kgo.TryCommit, kgo.TryAbort))
		}
		time.Sleep(time.Duration(w.rng.IntN(30)) * time.Millisecond)
	}
}

// drawBatch mixes frequent and rare keys, so that compaction removes whole batches and parts.
func (w *workload) drawBatch() (batch []*kgo.Record) {
	partition := w.rng.Int32N(int32(w.Partitions))
	for range 1 + w.rng.IntN(4) {
		r := &kgo.Record{Partition: partition}
		r.Key = fmt.Appendf(nil, "key-%d-%d", partition, w.rng.IntN(pick(w.rng, 3, 3, 100)))
		if w.rng.IntN(8) > 0 {
			r.Value = fmt.Append(nil, w.rng.Uint64(), strings.Repeat(".", w.rng.IntN(200)))
		}
		batch = append(batch, r)
	}
	return batch
}

func (w *workload) send(p *producer, batch ...*kgo.Record) {
	if p.kind == "transactional" && p.open == nil {
		require.NoError(w.t, p.BeginTransaction())
	}

	ctx := testContext(w.t)
	var result kgo.FirstErrPromise
	for _, r := range batch {
		p.Produce(ctx, r, result.Promise())
	}
	require.NoError(w.t, p.Flush(ctx))
	require.NoError(w.t, result.Err())

	for i, r := range batch {
		a := &acknowledged{delivered: fromFranzGo(r), plain: p.kind == "plain"}
		w.records = append(w.records, a)
		if p.kind == "transactional" {
			p.open = append(p.open, a)
		}
		if i > 0 {
			w.inner = append(w.inner, a.position)
		}
	}
}

func (w *workload) endTransaction(p *producer, how kgo.TransactionEndTry) {
	if p.open == nil {
		return
	}

	require.NoError(w.t, p.EndTransaction(testContext(w.t), how))
	for _, r := range p.open {
		r.aborted = how == kgo.TryAbort
	}
	p.open = nil
}

// finish ends the transactions and the partitions.
func (w *workload) finish() {
	for _, p := range w.producers {
		w.endTransaction(p, pick(w.rng, kgo.TryCommit, kgo.TryAbort))
	}
	w.endPartitions("last")
}

// endPartitions ends each partition with a record that stays. A reader must then pass all the
// others.
func (w *workload) endPartitions(name string) {
	for partition := range int32(w.Partitions) {
		last := kgo.KeyStringRecord(fmt.Sprint(name, "-", partition), name)
		last.Partition = partition
		w.send(w.producers[0], last)
	}
	w.endTransaction(w.producers[0], kgo.TryCommit)
}

// deleteRecords moves a partition's log start into a batch, if the scenario says so.
func (w *workload) deleteRecords() {
	if !w.DeleteRecords {
		return
	}

	at := pick(w.rng, w.inner...)
	offsets := kadm.Offsets{"t": {at.partition: {At: at.offset}}}
	r, err := kadm.NewClient(w.producers[0].Client).DeleteRecords(testContext(w.t), offsets)
	require.NoError(w.t, err)
	require.NoError(w.t, r.Error())
	w.deleted[at.partition] = at.offset

	// This leaves out a known fault: after a power failure, a transaction cannot write to a
	// partition from which all of its records were deleted.
	for _, p := range w.producers {
		last := int64(-1)
		for _, r := range p.open {
			if r.partition == at.partition {
				last = r.offset
			}
		}
		if w.Live && w.Event == "restart" && 0 <= last && last < at.offset {
			w.endTransaction(p, kgo.TryAbort)
		}
	}
}

// chooseStart returns the reader's first offsets, or nil for the start of the log.
func (w *workload) chooseStart() []int64 {
	if !w.Middle {
		return nil
	}

	for range w.Partitions {
		r := pick(w.rng, w.records...)
		w.start[r.partition] = r.offset
	}
	return w.start
}
