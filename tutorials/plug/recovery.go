package plug

import (
	"errors"
	"fmt"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/vfs"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
)

// acknowledgedBatches is the length of the log that each power failure interrupts.
const acknowledgedBatches = 5

// tail is what a power failure leaves after the acknowledged batches.
type tail struct {
	name string
	data []byte
}

// TailRecovery leaves five kinds of tail after a log of five acknowledged flights, and truncates the engine's file where
// lesson 03's function says. The engine then opens it with the Strict policy, which repairs nothing. If that succeeds,
// a second round has batches of three flights, and a tail that skips offsets.
func TailRecovery(recoverTail func(file []byte) (keep int)) Verdict {
	return Judge(recoverTail, graded.Experiment(recoverTail, grade.TailRecovery, func(name string) Verdict {
		if v := recoverTails(name, recoverTail, 1, tornTails(1)); !v.OK() {
			return v
		}
		const batchSize = 3
		Notef("again, with %d flights in each batch:", batchSize)
		gap := tail{"a batch after a gap", flightBatch(acknowledgedBatches+1, batchSize)}
		return recoverTails(name, recoverTail, batchSize, append(tornTails(batchSize), gap))
	}))
}

// flightBatch encodes the batch at index i of a log whose batches have size flights each.
func flightBatch(i, size int) []byte {
	return lab.Must(record.V2.AppendFrames(nil, lab.Departures(i*size, (i+1)*size), record.Encoding{BaseOffset: int64(i * size)}))
}

func tornTails(batchSize int) []tail {
	next := flightBatch(acknowledgedBatches, batchSize)
	holed := slices.Clone(next)
	clear(holed[80:120])
	return []tail{
		{"a whole batch", next}, {"part of a batch", next[:100]}, {"zeros", make([]byte, 100)},
		{"a batch with a hole", holed}, {"a stale batch", flightBatch(2, batchSize)},
	}
}

func recoverTails(name string, recoverTail func([]byte) int, batchSize int, tails []tail) Verdict {
	intact := vfs.NewMem()
	log := lab.Must(commitlog.Open("log", commitlog.Options{FS: intact, SegmentBytes: 4096}))
	for batch := range slices.Chunk(lab.Departures(0, acknowledgedBatches*batchSize), batchSize) {
		lab.Must(log.Append(batch...))
	}
	lab.Check(log.Close())
	path := "log/" + firstSegment
	valid := lab.Must(vfs.ReadFile(intact, path, 1<<20))

	refused := 0
	for _, tail := range tails {
		file := slices.Concat(valid, tail.data)
		call := fmt.Sprintf("%s, on a file that ends in %s,", name, tail.name)
		keep := Call(call[:len(call)-1], func() int { return recoverTail(slices.Clone(file)) })
		if keep < 0 || keep > len(file) {
			Stop("%s returns %d, but the file has %d bytes", call, keep, len(file))
		}
		disk := intact.Kill()
		disk.Edit(path, func([]byte) []byte { return file[:keep] })
		outcome, opened := openStrictly(disk)
		if !opened {
			refused++
		}
		if keep < len(valid) {
			outcome += "; acknowledged records are gone"
		}
		Notef("%-20s keeps %d of %d bytes: %s", tail.name, keep, len(file), outcome)
	}
	if refused > 0 {
		return Damage("after %d of %d power failures, the log does not open", refused, len(tails))
	}
	return OK("after every power failure, the log opens with all acknowledged records")
}

func openStrictly(disk *vfs.Mem) (outcome string, opened bool) {
	log, err := commitlog.Open("log", commitlog.Options{FS: disk, Recovery: commitlog.Strict})
	if corrupt, ok := errors.AsType[*commitlog.CorruptionError](err); ok {
		return fmt.Sprint("CorruptionError at byte ", corrupt.Position), false
	}
	lab.Check(err)
	defer log.Close()
	return fmt.Sprint(log.EndOffset(), " records"), true
}
