package conformance

import (
	"context"
	"errors"
	"fmt"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// simulatedCrash is the panic value that simulates a crash of the consumer under test.
type simulatedCrash struct{}

// Loop implements streamtest.TestLoop.
func Loop(open func() (*stream.Client, error), loop func(c *stream.Consumer, handle func(record.Record))) error {
	const records = 8
	for crashAt := range int64(records) {
		if err := crashAndResume(open, loop, records, crashAt); err != nil {
			return err
		}
	}
	return nil
}

func crashAndResume(open func() (*stream.Client, error), loop func(*stream.Consumer, func(record.Record)), records, crashAt int64) (err error) {
	ctx := context.Background()
	client, err := open()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	events, err := client.CreateTopic(ctx, "events", 1, nil)
	for i := int64(0); i < records && err == nil; i++ {
		_, err = events.Append(ctx, record.Record{Value: fmt.Append(nil, i)})
	}
	if err != nil {
		return err
	}
	handled := map[int64]bool{}
	run := func(crashAt int64) (err error) {
		c, err := client.Consumer(ctx, stream.ConsumerOptions{ID: "worker", Topic: "events"})
		if err != nil {
			return err
		}
		defer func() {
			if cause := recover(); cause != nil && cause != any(simulatedCrash{}) {
				panic(cause)
			}
		}()
		loop(c, func(r record.Record) {
			if r.Offset == crashAt {
				panic(simulatedCrash{})
			}
			handled[r.Offset] = true
		})
		return nil
	}
	if err := errors.Join(run(crashAt), run(-1)); err != nil {
		return err
	}
	for offset := range records {
		if !handled[offset] {
			return fmt.Errorf("the consumer crashed at record %d and restarted: record %d was never handled", crashAt, offset)
		}
	}
	clear(handled)
	if err := run(-1); err != nil {
		return err
	}
	if len(handled) > 0 {
		return fmt.Errorf("the consumer handled all %d records, but after a restart it repeated %d instead of resuming at the log end", records, len(handled))
	}
	return nil
}
