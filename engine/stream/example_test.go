package stream_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"logbook/engine"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

// A worker stops when its context is canceled, and commits what it has handled.
func Example() {
	ctx, stop := context.WithCancel(context.Background()) // or signal.NotifyContext
	defer stop()
	e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
	if err != nil {
		log.Fatal(err)
	}
	defer e.Close()

	jobs, err := e.Topic(ctx, "jobs")
	if errors.Is(err, failure.UnknownTopic) {
		jobs, err = e.CreateTopic(ctx, "jobs", 1, nil)
	}
	if err != nil {
		log.Fatal(err)
	}
	for _, job := range []string{"refuel", "board"} {
		_, err := jobs.Append(ctx, record.Record{Value: []byte(job)})
		if err != nil {
			log.Fatal(err)
		}
	}

	worker, err := e.JoinGroup(ctx, "crew", stream.MemberOptions{Topics: []string{"jobs"}})
	if err != nil {
		log.Fatal(err)
	}
	for {
		records, err := worker.Fetch(ctx, 1)
		if errors.Is(err, context.Canceled) {
			break
		}
		if err != nil {
			log.Fatal(err)
		}

		fmt.Printf("handling %s\n", records[0].Value)
		stop() // as if the user pressed Ctrl-C now
		if err := worker.Commit(context.WithoutCancel(ctx)); err != nil {
			log.Fatal(err)
		}
	}

	offset, _, err := e.Committed(context.Background(), "crew", "jobs", 0)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("the next run starts at offset", offset)
	// Output:
	// handling refuel
	// the next run starts at offset 1
}
