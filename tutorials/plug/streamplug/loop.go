package streamplug

import (
	"context"
	"fmt"
	"sync"

	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
	"logbook/tutorials/plug"
)

// Loop is lesson 06's consumer loop.
type Loop = func(c *stream.Consumer, handle func(record.Record))

const (
	billedFlights = 1000
	maxRepeated   = 100 // per kill, as the exercise states
)

// ConsumerLoop bills 1,000 flights with lesson 06's loop. The program, which embeds the engine, is killed when it is
// about to handle each of the offsets killAt, and is restarted on the files that it left.
func ConsumerLoop(loop Loop, killAt ...int64) plug.Verdict {
	return plug.Judge(loop, graded.Experiment(loop, grade.ConsumerLoop, func(name string) plug.Verdict {
		ctx := context.Background()
		b := &billing{disk: vfs.NewMem()}
		e := openEngine(b.disk)
		lab.Must(lab.Must(e.CreateTopic(ctx, "flights", 1, nil)).AppendTo(ctx, 0, lab.Departures(0, billedFlights)...))
		lab.Check(e.Close())

		mostRepeated := 0
		for _, offset := range append(killAt[:len(killAt):len(killAt)], -1) {
			r := b.run(name, loop, offset)
			plug.Notef("%s", r)
			mostRepeated = max(mostRepeated, r.repeated)
		}
		missed, repeated := 0, 0
		for _, times := range b.billed {
			if times == 0 {
				missed++
			} else if times > 1 {
				repeated++
			}
		}
		switch {
		case missed > 0:
			return plug.Damage("%d of %d flights are never billed", missed, billedFlights)
		case mostRepeated > maxRepeated:
			return plug.Damage("a single restart bills %d flights again, and the limit is %d", mostRepeated, maxRepeated)
		}
		if again := b.run(name, loop, -1); again.handled > 0 {
			return plug.Damage("every restart after the last run bills %d flights again", again.handled)
		}
		return plug.OK("every flight is billed, %d of them more than once", repeated)
	}))
}

// billing is what outlives the program: its files, and how often it has billed each flight.
type billing struct {
	mu     sync.Mutex // the loop may call handle from several goroutines
	disk   *vfs.Mem
	billed [billedFlights]int
}

// run describes one life of the program.
type run struct {
	start             int64
	handled, repeated int
	killed            bool
}

func (r run) String() string {
	end := "returns"
	if r.killed {
		end = "is killed"
	}
	return fmt.Sprintf("starts at offset %d, bills %d flights, and %s", r.start, r.handled, end)
}

func (b *billing) run(name string, loop Loop, killAt int64) run {
	e := openEngine(b.disk) // never closed, since goroutines that the loop leaves behind may use it
	c := lab.Must(e.Consumer(context.Background(), stream.ConsumerOptions{ID: "billing", Topic: "flights"}))
	r := run{start: c.Position()}

	// Goroutines cannot be killed, so the loop runs on, but to no effect: it bills nothing more, and
	// the next run gets a copy of the files.
	ended := false
	end := func() {
		if !ended {
			b.disk = b.disk.Kill()
			ended = true
		}
	}
	handle := func(flight record.Record) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if flight.Offset == killAt {
			r.killed = true
			end()
		}
		if ended {
			return
		}
		if b.billed[flight.Offset] > 0 {
			r.repeated++
		}
		b.billed[flight.Offset]++
		r.handled++
	}
	plug.Call(name, func() bool {
		loop(c, handle)
		return true
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	end()
	return r
}
