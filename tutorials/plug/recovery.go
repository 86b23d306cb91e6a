package plug

import (
	"errors"
	"fmt"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// TailRecovery leaves five kinds of tail after a log of five acknowledged flights, and truncates the engine's file where
// lesson 03's function says. The engine then opens it with the Strict policy, which repairs nothing.
func TailRecovery(recoverTail func(file []byte) (keep int)) Verdict {
	return Judge(recoverTail, func(name string) Verdict {
		const acknowledged = 5
		flights, intact := lab.Departures(0, acknowledged+1), vfs.NewMem()
		log := lab.Must(commitlog.Open("log", commitlog.Options{FS: intact, SegmentBytes: 4096}))
		for _, flight := range flights[:acknowledged] {
			lab.Must(log.Append(flight))
		}
		lab.Check(log.Close())
		path := "log/" + firstSegment
		valid := lab.Must(vfs.ReadFile(intact, path, 1<<20))
		batchAt := func(offset int64) []byte {
			return lab.Must(record.V2.AppendFrames(nil, flights[offset:offset+1], record.Encoding{BaseOffset: offset}))
		}
		next, holed := batchAt(acknowledged), batchAt(acknowledged)
		clear(holed[80:120])

		tails := []struct {
			name string
			data []byte
		}{
			{"a whole batch", next}, {"part of a batch", next[:100]}, {"zeros", make([]byte, 100)},
			{"a batch with a hole", holed}, {"a stale batch", batchAt(2)},
		}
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
	})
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
