package commitlog_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// lastBatches returns batches for offset 3 that end in different numbers of zeros.
func lastBatches(t *testing.T) map[string][]byte {
	encode := func(records ...record.Record) []byte {
		b, err := record.V2.AppendFrames(nil, records, record.Encoding{BaseOffset: 3, Timestamp: baseTime})
		require.NoError(t, err)
		return b
	}
	header := []record.Header{{Key: "k", Value: []byte("v")}}

	return map[string][]byte{
		"no zero":       encode(record.Record{Value: []byte("v"), Headers: header}),
		"one zero":      encode(record.Record{Value: []byte("v")}),
		"three zeros":   encode(record.Record{Value: []byte{7, 0, 0}}),
		"eight zeros":   encode(record.Record{Value: []byte{7, 0, 0, 0, 0, 0, 0, 0}}),
		"three records": encode(record.Record{Value: value(1)}, record.Record{}, record.Record{Value: value(2)}),
	}
}

// afterThree returns a disk whose log has three intact batches and then, at byte start, the tail.
func afterThree(t *testing.T, start int, tail []byte) *vfs.Mem {
	return withTail(t, batchOfSize(0, 140), batchOfSize(1, 140), batchOfSize(2, start-280), tail)
}

func TestFlippedBitInLastBatchIsCorruption(t *testing.T) {
	t.Parallel()
	for name, batch := range lastBatches(t) {
		frame, err := record.V2.Parse(batch)
		require.NoError(t, err)

		for _, start := range []int{420, 480, 507} {
			m := afterThree(t, start, batch)
			for bit := 0; bit < 8*len(batch); bit += everyNth(5) {
				where := fmt.Sprintf("%s at byte %d, bit %d", name, start, bit)
				damaged := slices.Clone(batch)
				damaged[bit/8] ^= 1 << (bit % 8)
				if bytes.HasPrefix(batch, bytes.TrimRight(damaged, "\x00")) {
					continue // a crash can leave these very bytes
				}

				flipped := flipBit(m, 8*start+bit)
				_, err := commitlog.Open("log", commitlog.Options{FS: flipped})
				corrupt, ok := errors.AsType[*commitlog.CorruptionError](err)
				require.True(t, ok, "%s: %v", where, err)
				require.EqualValues(t, start, corrupt.Position, where)

				// The offsets may have been acknowledged, so a repair must not hand them out again.
				plan, err := commitlog.PlanRepair(flipped, "log", nil)
				require.NoError(t, err, where)
				require.Equal(t, []commitlog.OffsetRange{{From: 3, To: frame.NextOffset()}}, plan.Lost, where)
				require.NoError(t, plan.Apply(), where)
				l, err := commitlog.Open("log", commitlog.Options{FS: flipped})
				require.NoError(t, err, where)
				require.Equal(t, frame.NextOffset(), l.EndOffset(), where)
				require.NoError(t, l.Close())
			}
		}
	}
}

// The zeros are the value's own, so they are no sign of a sector that was never written.
func TestFlippedBitInLastBatchWithZerosIsCorruption(t *testing.T) {
	for _, zeros := range []int{16, 1100} {
		for _, extendsFile := range []bool{false, true} {
			value := slices.Concat([]byte("payload"), make([]byte, zeros), []byte("end"))
			batch, err := record.V2.AppendFrames(nil, []record.Record{{Value: value}},
				record.Encoding{BaseOffset: 3, Timestamp: baseTime})
			require.NoError(t, err)
			batch[bytes.Index(batch, []byte("payload"))] ^= 1

			m := afterThree(t, 420, batch)
			if extendsFile {
				m.Edit(firstSegment, func(b []byte) []byte { return b[:420+len(batch)] })
			}
			_, err = commitlog.Open("log", commitlog.Options{FS: m})
			require.ErrorContains(t, err, "not a torn write", "%d zeros, extends: %t", zeros, extendsFile)
		}
	}
}

func TestGarbageInLastBatchIsCorruption(t *testing.T) {
	for name, damage := range map[string]func([]byte){
		"value":       func(b []byte) { copy(b[300:], "garbage") },
		"short zeros": func(b []byte) { clear(b[300:400]) },
		"checksum":    func(b []byte) { copy(b[17:], "junk") },
		"header":      func(b []byte) { copy(b, "seventeen bytes..") },
	} {
		batch := batchOfSize(3, 900)
		damage(batch)

		_, err := commitlog.Open("log", commitlog.Options{FS: afterThree(t, 420, batch)})
		require.ErrorContains(t, err, "not a torn write", name)
	}
}

func TestTornLastBatchOpensUnattended(t *testing.T) {
	t.Parallel()
	check := func(m *vfs.Mem, what string) {
		l, err := commitlog.Open("log", commitlog.Options{FS: m})
		require.NoError(t, err, what)
		require.GreaterOrEqual(t, l.EndOffset(), int64(3), what)
		require.NoError(t, l.Close())
	}

	for name, batch := range lastBatches(t) {
		for n := range batch {
			check(afterThree(t, 480, batch[:n]), fmt.Sprintf("%d bytes of %s", n, name))
		}
	}

	rng := rand.New(rand.NewPCG(3, 4))
	for start := 490; start <= 512; start++ {
		for lost := range 1 << 3 {
			batch := batchOfSize(3, 1024-start+rng.IntN(5))
			for at := range batch {
				if lost&(1<<((start+at)/512)) != 0 {
					batch[at] = 0
				}
			}
			check(afterThree(t, start, batch), fmt.Sprintf("sectors %03b from byte %d", lost, start))
		}
	}

	check(afterThree(t, 420, batchOfSize(0, 140)), "a stale batch")
	check(afterThree(t, 420, bytes.Repeat([]byte("stale text"), 20)), "stale bytes")

	holed := batchOfSize(3, 162)
	clear(holed[54:108])
	m := afterThree(t, 420, holed)
	m.Edit(firstSegment, func(b []byte) []byte { return b[:420+len(holed)] })
	check(m, "a hole in a write that extended the file")
}
