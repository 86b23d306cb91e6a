// Package streamplug holds the experiments of lessons 05 and 06, which run a reader's answer against the embedded engine.
// See package plug.
package streamplug

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/vfs"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
	"logbook/tutorials/plug"
)

func openEngine(disk *vfs.Mem) *engine.Engine {
	return lab.Must(engine.Open("data", engine.Options{FS: disk, ManualMaintenance: true, Log: commitlog.Options{SegmentBytes: 64 << 10}}))
}

// Partitioner routes 2,000 flights into a topic with lesson 05's function, keyed by airport. A departure board then
// reads one partition after another, and shows the last flight that it has read for each airport.
//
// Before it approves an answer, it runs the current cell or test again in a second process, as [grade.Partitioner] does.
func Partitioner(partitionFor func(key []byte, n int) int, partitions int) plug.Verdict {
	args := restartArgs()
	grader := func(answer func([]byte, int) int) error { return grade.Partitioner(answer, args...) }
	return plug.Judge(partitionFor, graded.Experiment(partitionFor, grader, func(name string) plug.Verdict {
		ctx, e := context.Background(), openEngine(vfs.NewMem())
		defer e.Close()
		topic := lab.Must(e.CreateTopic(ctx, "flights", partitions, nil))
		batches, latest := make([][]record.Record, partitions), map[string]time.Time{}
		for _, flight := range lab.Departures(0, 2000) {
			call := fmt.Sprintf("%s(%q, %d)", name, flight.Key, partitions)
			p := plug.Call(call, func() int { return partitionFor(bytes.Clone(flight.Key), partitions) })
			if p < 0 || p >= partitions {
				plug.Stop("%s returns %d, but the topic has partitions 0 to %d", call, p, partitions-1)
			}
			batches[p] = append(batches[p], flight)
			latest[string(flight.Key)] = flight.Timestamp
		}
		for p, batch := range batches {
			if len(batch) > 0 {
				lab.Must(topic.AppendTo(ctx, p, batch...))
			}
		}

		board, keys := map[string]time.Time{}, make([]int, partitions)
		for p := range partitions {
			seen, records := map[string]bool{}, 0
			for r, err := range topic.Records(ctx, p, 0) {
				lab.Check(err)
				board[string(r.Key)], seen[string(r.Key)] = r.Timestamp, true
				records++
			}
			keys[p] = len(seen)
			plug.Notef("partition %d: %4d flights from %3d airports %s", p, records, len(seen), strings.Repeat("█", (records+39)/40))
		}
		outdated := 0
		for airport, at := range latest {
			if !board[airport].Equal(at) {
				outdated++
			}
		}
		share := len(latest) / partitions
		switch {
		case outdated > 0:
			return plug.Damage("the board shows an outdated flight for %d of %d airports", outdated, len(latest))
		case share >= 15 && (slices.Min(keys) < share/4 || slices.Max(keys) > 2*share): // a smaller share varies that much by chance
			return plug.Damage("the load is uneven: partitions have from %d to %d airports, where %d is fair", slices.Min(keys), slices.Max(keys), share)
		}
		return plug.OK("the board shows the latest flight for all %d airports", len(latest))
	}))
}

// testFrame matches a stack frame of a test or an example, or of a closure in one.
var testFrame = regexp.MustCompile(`(?m)^\S+\.((?:Test|Example)\w*)[.(]`)

// restartArgs returns the arguments with which a second run of this program reaches the caller.
func restartArgs() []string {
	args := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(arg string) bool { return strings.HasPrefix(arg, "-test.") })
	if test := testFrame.FindSubmatch(debug.Stack()); test != nil {
		return slices.Insert(args, 0, fmt.Sprintf("-test.run=^%s$", test[1]))
	}
	return args
}
